"""Run a benchmark, from the root of the checkout.

    python -m bench SUBJECT [PROGRAM] [OPTIONS]

A subject's docstring and options are shown by --help. The subjects, each with its further programs:
"""

from __future__ import annotations

import ast
import sys
from importlib import import_module
from pathlib import Path


def programs() -> dict[tuple[str, ...], Path]:
    """Return each module with a ``main`` by the words that name it. None is imported: ``against`` chooses a version."""
    files = [file for file in Path(__file__).parent.glob("*/*.py") if "\ndef main(" in file.read_text("utf-8")]
    return {(file.parent.name,) if file.stem == "run" else (file.parent.name, file.stem): file for file in files}


def summary(file: Path) -> str:
    return (ast.get_docstring(ast.parse(file.read_text("utf-8"))) or "").partition("\n")[0]


def main(arguments: list[str]) -> None:
    if arguments[:1] == ["--part"]:
        from .parts import run_part

        return run_part(*arguments[1:])
    known = programs()
    for words in (tuple(arguments[:2]), tuple(arguments[:1])):
        if file := known.get(words):
            sys.argv = [" ".join(("bench", *words)), *arguments[len(words) :]]
            module = import_module(f"bench.{file.parent.name}.{file.stem}")
            if {"-h", "--help"} & set(arguments) and not hasattr(module, "argparse"):
                return print(module.__doc__)
            return module.main()
    print(__doc__, *(f"{' '.join(words):22}{summary(file)}" for words, file in sorted(known.items())), sep="\n")
    sys.exit(0 if arguments in ([], ["-h"], ["--help"]) else 2)


if __name__ == "__main__":
    main(sys.argv[1:])
