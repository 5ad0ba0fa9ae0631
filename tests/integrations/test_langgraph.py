"""What LangGraph's own tests leave out. ``make test-langgraph`` runs both."""

import asyncio
import subprocess
import sys
from contextlib import ExitStack

import pytest

from memoradb.core.clock import ManualClock
from tests.docs.doc_blocks import read_page
from tests.docs.doc_runner import ROOT, PageRun
from tests.traces import traces

base = pytest.importorskip("langgraph.store.base", reason="needs LangGraph: run `make test-langgraph CLONE=...`")

from memoradb.integrations.langgraph import MemoraDBStore  # noqa: E402

# LangGraph calls this deprecated function on an embedding function.
pytestmark = pytest.mark.filterwarnings(
    "ignore:'asyncio.iscoroutinefunction' is deprecated:DeprecationWarning:langgraph"
)

WORKER = """
import sys
from memoradb.integrations.langgraph import MemoraDBStore
path, name = sys.argv[1:]
with MemoraDBStore(path, index={"dims": 2, "embed": lambda texts: [[1, len(t)] for t in texts]}) as store:
    print(flush=True)
    sys.stdin.read()
    for n in range(10):
        store.put(("own", name), str(n), {"n": n})
        store.put(("shared",), str(n), {"by": name}, ttl=60)
        assert store.get(("shared",), str(n))
        assert len(store.search(("own", name), query="n")) == n + 1
"""


def test_four_processes_share_a_store(tmp_path):
    with ExitStack() as stack:
        commands = ([sys.executable, "-c", WORKER, tmp_path, name] for name in "abcd")
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        workers = [stack.enter_context(subprocess.Popen(command, **pipes)) for command in commands]
        for worker in workers:
            worker.stdout.readline()
        for worker in workers:
            worker.stdin.close()
    assert [worker.returncode for worker in workers] == [0] * 4
    with MemoraDBStore(tmp_path) as store:
        assert [len(store.search((name,), limit=99)) for name in ("own", "shared")] == [40, 10]
        assert store.db.execute("MATCH (v:LangGraphVector) RETURN count(v)").value() == 50


def test_an_erasure_takes_items_with_their_earlier_values_and_vectors(tmp_path):
    with MemoraDBStore(tmp_path, index={"dims": 2, "embed": lambda texts: [[1, len(t)] for t in texts]}) as store:
        store.put(("users", "zorbla"), "drink", {"text": "Green tea"})
        store.put(("users", "bo"), "changed", {"text": "Dear\nzorbla"})
        store.put(("users", "bo"), "changed", {"text": "Dear Cy"})
        store.put(("users", "bo"), "deleted", {"text": "Zorbla's boat"})
        store.delete(("users", "bo"), "deleted")
        store.put(("users", "bo"), "kept", {"text": "Bo rows"})
        assert store.db.memory.erase(text="Zorbla").others == {"items of the LangGraph store": 3}
        store.db.execute("CALL db.awaitErasures(60)")
        assert [item.key for item in store.search(())] == ["kept"]
        assert store.db.execute("MATCH (v:LangGraphVector) RETURN count(v)").value() == 1
        assert not traces(tmp_path, ["zorbla", "Green tea"])
        store.put(("users", "bo"), "changed", {"text": "Dear Cy"})
        assert store.get(("users", "bo"), "changed")


def test_a_filter_finds_rare_items_and_skips_other_types():
    with MemoraDBStore() as store:
        store.batch([base.PutOp(("a",), f"{n:03}", {"it's": n if n % 2 else "x"}) for n in range(300)])
        assert [i.key for i in store.search((), filter={"it's": {"$gt": 295}}, offset=1, limit=1)] == ["299"]
        with pytest.raises(ValueError, match="Unsupported operator"):
            store.search((), filter={"it's": {"$near": 1}})


@pytest.mark.parametrize("name", ["$gt", "$gte", "$lt", "$lte", "$eq", "$ne"])
def test_numbers_and_their_texts_compare_as_in_langgraphs_own_store(name):
    from langgraph.store.memory import InMemoryStore

    values, reference = [5, "5", 5.5, "10", 10, "-1e1", True], InMemoryStore()
    with MemoraDBStore() as store:
        for one in (store, reference):
            one.batch([base.PutOp(("a",), str(key), {"n": value}) for key, value in enumerate(values)])
        for wanted in values:
            ours, theirs = ({i.key for i in s.search((), filter={"n": {name: wanted}})} for s in (store, reference))
            assert ours == theirs


def test_other_texts_compare_as_texts():
    with MemoraDBStore() as store:
        store.batch([base.PutOp(("a",), day, {"day": day}) for day in ("2025-01-31", "2025-02-01")])
        assert [i.key for i in store.search((), filter={"day": {"$gt": "2025-01-31"}})] == ["2025-02-01"]


def test_expired_items_are_hidden_and_a_later_write_deletes_them_with_their_vectors():
    async def embed(texts):
        return [[1, 0] for _ in texts]

    clock = ManualClock()
    with MemoraDBStore(index={"dims": 2, "embed": embed}, clock=clock) as store:
        asyncio.run(store.aput(("a",), "k", {"n": 1}, ttl=1))
        clock.advance(60 * 10**9)
        assert (store.get(("a",), "k"), store.search(()), store.list_namespaces()) == (None, [], [])
        store.put(("b",), "k", {}, index=False)
        assert store.db.execute("MATCH (n) RETURN count(n)").value() == 1


def test_vectors_of_the_wrong_length_store_nothing():
    with MemoraDBStore(index={"dims": 2, "embed": lambda texts: [[1.0]]}) as store:
        with pytest.raises(ValueError, match="2 numbers"):
            store.put(("a",), "k", {"n": 1})
        assert store.search(()) == []


def test_the_documented_graph_runs(tmp_path, monkeypatch):
    pytest.importorskip("langgraph.graph")
    monkeypatch.chdir(tmp_path)
    page = read_page(ROOT / "docs/database/langgraph.md")
    (example,) = page.examples
    with PageRun(page, tmp_path) as run:
        assert run.run(example).text.strip() == example.result.text.strip()
