"""Loads histories with known verdicts. Each case starts with a ``##`` line that gives its name and verdict."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from _pytest.mark import ParameterSet

_CASE = re.compile(r"^## (.+) => (.+)\n((?:(?!## ).*\n?)*)", re.MULTILINE)


def cases(*files: str) -> list[ParameterSet]:
    """Return (file, history, verdict) for every case in ``files``, for ``pytest.mark.parametrize``."""
    found: list[ParameterSet] = []
    for file in files:
        text = (Path(__file__).parent / "known" / f"{file}.txt").read_text("utf-8")
        parts = _CASE.findall(text)
        assert len(parts) == text.count("\n## ") + text.startswith("## "), file
        found += [pytest.param(file, history, verdict, id=f"{file}: {name}") for name, verdict, history in parts]
    return found
