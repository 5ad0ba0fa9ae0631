"""Cognee end to end with a scripted model. ``make test-cognee`` runs this after Cognee's own tests."""

import json
import os
import subprocess
import sys
from contextlib import ExitStack
from importlib.util import find_spec

import pytest

import memoradb
from tests.docs.doc_blocks import read_page
from tests.docs.doc_runner import ROOT
from tests.integrations.cognee_kit.offline import environment

pytestmark = [
    pytest.mark.skipif(not find_spec("cognee"), reason="needs Cognee: run `make test-cognee`"),
]
GRAPHS = "system/databases/memoradb"


def call(workers, *expressions):
    """Run an expression in each of the first workers at the same time, and return the results."""
    workers = workers[: len(expressions)]
    for worker, expression in zip(workers, expressions, strict=True):
        print(expression, file=worker.stdin, flush=True)
    return [json.loads(worker.stdout.readline()) for worker in workers]


def entities(path):
    with memoradb.open(path) as db:
        return db.execute("MATCH (n:Node {type: 'Entity'}) RETURN n.name ORDER BY n.name").column("n.name")


def test_four_processes_add_cognify_search_and_delete_in_one_dataset(tmp_path):
    names = ["Ada", "Bob", "Cyd", "Dan"]
    command = [sys.executable, ROOT / "tests/integrations/cognee_kit/worker.py"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
    env = os.environ | environment(tmp_path) | {"ALLOW_CYPHER_QUERY": "true"}
    with ExitStack() as stack:
        workers = [stack.enter_context(subprocess.Popen(command, env=env, cwd=tmp_path, **pipes)) for _ in names]
        call(workers, "learn('Eve')")  # creates Cognee's other stores
        (path,) = (tmp_path / GRAPHS).glob("*-*")
        call(workers, *(f"learn({name!r})" for name in names))
        assert entities(path) == ["ada", "bob", "cyd", "dan", "eve", "rome"]
        found = call(workers, *(f"search({name!r})" for name in reversed(names)))
        assert all(f"{name} lives in Rome" in text for name, text in zip(reversed(names), found, strict=True))
        call(workers, *(f"forget({name!r})" for name in names))
        assert entities(path) == ["eve", "rome"]

        workers.pop(0).kill()
        assert all("Eve lives" in text and "Ada lives" not in text for text in call(workers, *["search('Rome')"] * 3))
        cypher = "cognee.search('MATCH (n:Node) RETURN n', cognee.SearchType.CYPHER)"
        assert "'name': 'eve'" in str(call(workers, cypher))
        with memoradb.open(path):
            call(workers, "cognee.forget(dataset=DATASET)")
            assert entities(path) == []
        call(workers[1:], "learn('Fay')")
        assert all("Fay lives" in text and "Eve lives" not in text for text in call(workers, *["search('Rome')"] * 3))


@pytest.mark.parametrize("access_control", [True, False])
def test_the_documented_program_runs(tmp_path, access_control):
    (example,) = read_page(ROOT / "docs/database/cognee.md").examples
    program = f"from cognee.tests.journeys import mock_ai\nmock_ai.install_all()\n{example.text}"
    env = os.environ | environment(tmp_path) | {"ENABLE_BACKEND_ACCESS_CONTROL": str(access_control)}
    assert "Rome" in subprocess.check_output([sys.executable, "-c", program], env=env, cwd=tmp_path, text=True)
    if access_control:
        assert [file.name for file in (tmp_path / GRAPHS).glob("*-*/*")] == ["lock"]
    else:
        assert entities(tmp_path / GRAPHS / "default") == []
