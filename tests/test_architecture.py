"""Check the paths, layers and packages in ARCHITECTURE.md and CONTRIBUTING.md against the code."""

import re
import tomllib
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
PAGES = ("ARCHITECTURE.md", "CONTRIBUTING.md")
CONFIG = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["tool"]

_PLACE = re.compile(r"`([\w.<>-]+/[\w./<>-]*|[\w.-]+\.(?:py|md|toml|txt))`")
"""Matches a path or file name in backticks."""


def places(page: str) -> list[str]:
    """Return the paths that a page names, except templates that contain ``<...>``."""
    found = _PLACE.findall((ROOT / page).read_text("utf-8"))
    return sorted({p for p in found if "<" not in p})


@pytest.mark.parametrize("page", PAGES)
def test_every_file_that_is_named_exists(page: str) -> None:
    named = places(page)
    assert len(named) > 20
    missing = [p for p in named if not any((base / p).exists() for base in (ROOT, ROOT / "src/memoradb"))]
    assert missing == []


def test_every_module_that_the_manual_names_by_its_package_exists():
    packages = tuple(f"{name}/" for name in (*CONFIG["hatch"]["build"]["hooks"]["custom"]["folders"], "src", "tests"))
    named = {place for page in (ROOT / "docs").rglob("*.md") for place in places(page)}
    modules = [place for place in named if place.startswith(packages) and place.endswith(".py")]
    assert len(modules) > 100
    assert [place for place in modules if not (ROOT / place).exists()] == []


def test_the_picture_of_the_layers_is_the_one_that_is_enforced() -> None:
    contract = next(c for c in CONFIG["importlinter"]["contracts"] if c["type"] == "layers")
    enforced = [layer for layer in contract["layers"] if layer != "__main__"]
    picture = (ROOT / "ARCHITECTURE.md").read_text("utf-8").split("```text\n")[1].split("```")[0]
    drawn = [line.strip().split("  ")[0] for line in picture.split("\n") if line.strip() not in ("", "|")]
    assert drawn == enforced


def test_every_package_has_its_line() -> None:
    text = (ROOT / "ARCHITECTURE.md").read_text("utf-8")
    folders = sorted(p.name for p in ROOT.iterdir() if (p / "__init__.py").is_file() and p.name not in ("tests",))
    assert [f for f in folders if f"**{f}/**" not in text] == []


def test_every_stage_of_the_compiler_is_on_the_way_of_a_query() -> None:
    text = (ROOT / "ARCHITECTURE.md").read_text("utf-8").split("## Life of a query")[1].split("## Life of a write")[0]
    assert [s for s in ("syntax", "bind", "plan", "rewrite", "optimize", "exec") if f"`memql/{s}/" not in text] == []
