"""Check the sample page against the sample's queries, and the files that the pages are made from."""

import json

import pytest

from tests.docs.doc_blocks import read_page
from tests.docs.doc_runner import ROOT
from tests.sample.queries import QUESTIONS


def test_the_questions_are_those_of_the_sample() -> None:
    page = ROOT / "docs" / "database" / "sample.md"
    shown = [b.text for b in read_page(page).examples if b.language == "memql"]
    assert shown == [q.query for q in QUESTIONS]
    words = " ".join(page.read_text("utf-8").split())
    assert [q.title for q in QUESTIONS if q.title not in words] == []


def test_the_picture_is_there_and_drawn_by_a_script() -> None:
    assert (ROOT / "docs/images/asyncio-imports.svg").read_text("utf-8").startswith("<svg")
    assert "asyncio-imports.svg" in (ROOT / "docs/images/draw_imports.py").read_text("utf-8")


def test_the_results_of_benchmarks_are_standard_json() -> None:
    for path in (ROOT / "bench" / "results").glob("*.json"):
        json.loads(path.read_text("utf-8"), parse_constant=pytest.fail)
