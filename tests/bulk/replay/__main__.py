"""Compare the imports that the tests and the manual make in two checkouts: graphs, reports, errors and saved plans.

    python -m tests.bulk.replay record CHECKOUT FOLDER
    python -m tests.bulk.replay compare FOLDER FOLDER

A test may fail while it is recorded, if it counts statements. Its imports are compared all the same.
"""

import json
import os
import subprocess
import sys
from collections import defaultdict
from difflib import ndiff
from pathlib import Path

TESTS = (
    "tests/bulk tests/cli/test_import_*.py tests/cli/test_transfer.py tests/sharing/test_bulk.py tests/test_frames.py "
    "tests/test_backends.py tests/manual/test_example_graphs.py"
)
PAGES = "README or tutorial or database/import or graphrag or database/python or outgrowing or search.md"


def record(checkout: str, folder: str) -> None:
    root = Path(checkout).absolute()
    os.makedirs(folder)
    path = os.pathsep.join(map(str, (Path(__file__).parent, root / "src", root)))
    environment = os.environ | {"PYTHONPATH": path, "REPLAY_RECORDS": os.path.abspath(folder)}
    files = [str(file.relative_to(root)) for pattern in TESTS.split() for file in sorted(root.glob(pattern))]
    for selection in (files, ["tests/docs", "-k", PAGES]):
        command = [sys.executable, "-m", "pytest", "-q", "--tb=short", *selection]
        subprocess.run(command, cwd=root, env=environment)


def read(folder: str) -> dict[str, list[dict[str, str]]]:
    imports = defaultdict(list)
    for line in Path(folder, "imports.jsonl").read_text("utf-8").splitlines():
        test, outcome = json.loads(line)
        imports[test].append(outcome)
    return imports


def compare(old_folder: str, new_folder: str) -> None:
    old, new = read(old_folder), read(new_folder)
    same = different = 0
    for test in old:
        if len(old[test]) != len(new[test]):
            print(f"{test}: {len(old[test])} imports, and now {len(new[test])}")
            continue
        for before, after in zip(old[test], new[test], strict=True):
            if before == after:
                same += 1
                continue
            different += 1
            for part in sorted({*before, *after}):
                lines = ndiff(*(outcome.get(part, "").split(", ") for outcome in (before, after)))
                if changed := [line[:300] for line in lines if line[0] in "+-"]:
                    print(f"{test}, {part}:", *changed[:6], sep="\n    ")
    print(f"{same:,} imports are the same, and {different:,} differ.")


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    {"record": record, "compare": compare}[sys.argv[1]](*sys.argv[2:])
