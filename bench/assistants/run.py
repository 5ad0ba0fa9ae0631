"""MemoraDB in people's assistants: hooks, imports and embedders.

    make bench-assistants [ONLY=latency,silence] LOCOMO=<clone> BEAM=<clone> ENTIRE=<clone> PACKMIND=<clone>

Each part's results are saved as ``results/assistants-PART.json``.
"""

from __future__ import annotations

import argparse
from importlib import import_module

from bench.report import publish

CLONES = {
    "locomo": "snap-research/LoCoMo",
    "beam": "mohammadtavakoli78/BEAM",
    "entire": "entireio/cli",
    "packmind": "PackmindHub/context-evaluator",
}
"""The option of each data set, and its repository on GitHub."""
CHATS, SESSIONS = ("locomo", "beam"), ("entire", "packmind")
PARTS = {
    "latency": ("The hook's wall time", ()),
    "first-hook": ("The first hook on a store that nobody holds", ("entire",)),
    "capturing": ("Capturing a turn", ()),
    "terminal": ("The command line's wall time", ()),
    "silence": ("Reminders and silence, without a model", CHATS),
    "answers": ("Recall of answers in captured sessions", SESSIONS),
    "refusals": ("What users typed on refusing a call", SESSIONS),
    "actions": ("Reminders on the tool calls of real sessions", SESSIONS),
    "mixed": ("Private imports in the prompts of a repository", ("entire", "mirror")),
    "import": ("Importing a ChatGPT export", ()),
    "embed": ("Recall with the default model", CHATS),
}
"""The title of each part, and the clones that its ``rows`` takes."""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", default="", help=f"some of {','.join(PARTS)}")
    for option, repository in CLONES.items():
        parser.add_argument(f"--{option}", help=f"a clone of {repository}")
    parser.add_argument("--mirror", help="a folder with the clones that mixed.py names")
    parser.add_argument("--kept", help="a folder that keeps the stores of first-hook between runs")
    given = parser.parse_args()
    names = given.only.replace(",", " ").split() or list(PARTS)
    if not set(names) <= set(PARTS):
        parser.error(f"The parts are {', '.join(PARTS)}.")
    for name in names:
        title, options = PARTS[name]
        clones = [getattr(given, option) for option in options]
        if not all(clones):
            print(f"{name} is incomplete without --{' and --'.join(options)}, and is not saved.")
        if name == "first-hook":
            rows = import_module(".latency", __package__).first_rows(*clones, given.kept)
        else:
            rows = import_module(".importing" if name == "import" else f".{name}", __package__).rows(*clones)
        publish(f"assistants-{name}", title, list(rows), write=all(clones))
