"""``CompileOnce`` hides no difference between the plans that a test means to compare."""

import memoradb
from tests.memql.compile_once import CompileOnce


def test_a_plan_is_reused_only_if_all_its_inputs_are_equal(monkeypatch):
    once = CompileOnce(monkeypatch)

    def planned(disabled=(), label="A"):
        with memoradb.open(None) as db:
            text = "MATCH (n:$($label)) RETURN n"
            return db.query_engine.prepare(text, db.snapshot(), disabled, given={"label": label}).plan

    first = planned()
    assert planned().root is first.root
    assert planned(label="B").logical != first.logical
    assert planned(["hash_join"]).root is not first.root
    for once.graph, once.statistics in ((1, None), (None, 1)):
        assert planned().root is not first.root
