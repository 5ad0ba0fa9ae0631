"""Check the sample page against the sample's queries, and the README's figures against the benchmark results."""

import json
import re

import pytest

import memoradb
from memoradb.sample.python_library import SCHEMA
from tests.docs.doc_blocks import read_page
from tests.docs.doc_runner import ROOT
from tests.sample.queries import QUESTIONS

README = ROOT / "README.md"


def test_the_questions_are_those_of_the_sample() -> None:
    page = ROOT / "docs" / "sample.md"
    shown = [b.text for b in read_page(page).examples if b.language == "memql"]
    assert shown == [q.query for q in QUESTIONS]
    words = " ".join(page.read_text("utf-8").split())
    assert [q.title for q in QUESTIONS if q.title not in words] == []


def test_the_plan_is_that_of_the_statement() -> None:
    text = README.read_text("utf-8")
    statement = next(block.text for block in read_page(README).examples if block.language == "memql")
    with memoradb.open() as database:
        for command in (*SCHEMA, "CREATE (:Module)-[:CALLS]->(:Function)-[:CALLS]->(:Function)"):
            database.execute(command)
        plan = database.execute(f"EXPLAIN {statement}").summary.plan
    shown = text.partition("without listing them:")[2].split("```")[1].splitlines()[1:]
    assert len(shown) > 3
    assert [line for line in shown if line.removesuffix(" ...").strip() not in plan] == []


def test_the_picture_is_there_and_drawn_by_a_script() -> None:
    assert (ROOT / "docs/images/asyncio-imports.svg").read_text("utf-8").startswith("<svg")
    assert "asyncio-imports.svg" in (ROOT / "docs/images/draw_imports.py").read_text("utf-8")


def test_figures_stand_in_the_results_of_benchmarks() -> None:
    """Every number between the marks occurs in a file of ``bench/results``."""
    found = re.search(r"<!-- figures: begin.*?-->(.*)<!-- figures: end -->", README.read_text("utf-8"), re.DOTALL)
    assert found is not None
    results = "\n".join(p.read_text("utf-8") for p in sorted((ROOT / "bench" / "results").rglob("*")) if p.is_file())
    results = re.sub(r'"(commit|digest)": ".*"', "", results)
    known = set(re.findall(r"\d+(?:[.,]\d+)*", results))
    assert [n for n in re.findall(r"\d+(?:[.,]\d+)*", found[1]) if n not in known] == []


def test_the_results_of_benchmarks_are_standard_json() -> None:
    for path in (ROOT / "bench" / "results").glob("*.json"):
        json.loads(path.read_text("utf-8"), parse_constant=pytest.fail)
