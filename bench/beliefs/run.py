"""What the model believes, since when and why. Times are processor time.

    make bench-beliefs [ONLY=facts] [MEMORIES=100000] CLONES='--atise <clone> ...'

Each part's results are saved as ``results/beliefs-PART.json``, unless it lacks a clone or ran at another size.
"""

from __future__ import annotations

import argparse
from importlib import import_module

from bench.report import publish

MEMORIES = 100_000
PARTS: dict[str, tuple[str, dict[str, str]]] = {
    "facts": ("Facts in time, and corrections", {"atise": "soledad921/ATISE"}),
    "review": ("Texts and proposals", {"cannot": "dmlls/cannot-dataset", "locomo": "snap-research/LoCoMo"}),
    "provenance": ("Why, impact and stale decisions", {}),
    "lifecycle": ("Fading and summaries", {"locomo": "snap-research/LoCoMo"}),
}
"""The title of each part's module, and the repositories whose clones it needs, by flag.

Its ``rows`` takes the parsed arguments, and skips the rows of clones that are not given.
"""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default="", help=f"some of {','.join(PARTS)}")
    parser.add_argument("--memories", type=int, default=MEMORIES, help="the size of the large stores")
    parser.add_argument("--embedder", action="store_true", help="also forget with the default model, a download")
    for flag, repository in {flag: name for _, clones in PARTS.values() for flag, name in clones.items()}.items():
        parser.add_argument(f"--{flag}", help=f"a clone of {repository}")
    given = parser.parse_args()
    names = given.only.replace(",", " ").split() or list(PARTS)
    if not set(names) <= set(PARTS):
        parser.error(f"The parts are {', '.join(PARTS)}.")
    for name in names:
        title, clones = PARTS[name]
        if missing := [f"--{flag}" for flag in clones if not getattr(given, flag)]:
            print(f"{name} is incomplete without {' and '.join(missing)}, and is not saved.")
        rows = list(import_module(f".{name}", __package__).rows(given))
        publish(f"beliefs-{name}", title, rows, write=not missing and given.memories == MEMORIES)
