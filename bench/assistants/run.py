"""MemoraDB in people's assistants: hooks, imports and embedders.

    make bench-assistants [ONLY=latency,silence] LOCOMO=<clone> BEAM=<clone>

Each part's results are saved as ``results/assistants-PART.json``.
"""

from __future__ import annotations

import argparse
from importlib import import_module

from bench.report import publish

PARTS = {
    "latency": ("The hook's wall time", False),
    "terminal": ("The command line's wall time", False),
    "silence": ("Reminders and silence, without a model", True),
    "import": ("Importing a ChatGPT export", False),
    "embed": ("Recall with the default model", True),
}
"""The title of each part, and whether its ``rows`` takes the clones of the data sets."""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default="", help=f"some of {','.join(PARTS)}")
    parser.add_argument("--locomo", help="a clone of snap-research/LoCoMo")
    parser.add_argument("--beam", help="a clone of mohammadtavakoli78/BEAM")
    given = parser.parse_args()
    names = given.only.replace(",", " ").split() or list(PARTS)
    if not set(names) <= set(PARTS):
        parser.error(f"The parts are {', '.join(PARTS)}.")
    for name in names:
        title, takes_clones = PARTS[name]
        clones = (given.locomo, given.beam) if takes_clones else ()
        if not all(clones):
            print(f"{name} is incomplete without --locomo and --beam, and is not saved.")
        module = import_module(".importing" if name == "import" else f".{name}", __package__)
        publish(f"assistants-{name}", title, list(module.rows(*clones)), write=all(clones))
