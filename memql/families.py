"""Families of functions and procedures that have another product's names, such as ``apoc.*``.

A family is a package of ``memql`` that is named like its prefix. Its module ``names`` is imported on first use. That
imports the declarations, and has ``instead(name)``, which says what to write for a lower-case name that is not built.
"""

from __future__ import annotations

from importlib import import_module
from types import ModuleType
from typing import Final

FAMILIES: Final[tuple[str, ...]] = ("apoc", "gds")


def family_of(name: str) -> str | None:
    """Return the family of a function or procedure, or None if it has none."""
    prefix, dot, _ = name.lower().partition(".")
    return prefix if dot and prefix in FAMILIES else None


def load(family: str) -> ModuleType:
    """Register a family's names. Python's import lock makes concurrent callers wait until all are there."""
    return import_module(f".{family}.names", __package__)


def instead(name: str) -> str | None:
    """Return what to write instead of a family's name that is not built."""
    if name.lower().startswith(("genai.", "ai.text.")):
        return "Statements call no hosted model. Pass its answer as a parameter, or use the built-in ai.embed(text)."
    if name.lower().startswith("db.cdc."):
        return "CALL db.changes lists the changes after a transaction."
    family = family_of(name)
    return family and load(family).instead(name.lower())
