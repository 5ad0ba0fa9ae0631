"""What is computed from a text is kept across commits, within a bound, and until a purge."""

from contextvars import copy_context

import memoradb
from memoradb.memory import memo
from memoradb.memory.conflicts import outlines


def test_results_are_bounded_and_kept_only_within_operations(monkeypatch):
    monkeypatch.setattr(memo, "CHARACTERS_MAX", 1_000)
    words, context, memos = memo.memoized(str.split), copy_context(), memo.Memos()
    context.run(memo.MEMOS.set, memos)
    assert words("a b") is not words("a b")
    assert context.run(words, "a b") is context.run(words, "a b")
    for number in range(100):
        context.run(words, f"{number:100}")
    assert len(memos[str.split]) <= 10


def test_a_text_is_analysed_again_only_after_a_correction_or_an_erasure(tmp_path, monkeypatch):
    analysed, statement_of = [], outlines.statement_of
    monkeypatch.setattr(outlines, "statement_of", lambda *said: analysed.append(said[0]) or statement_of(*said))
    with memoradb.open(tmp_path / "store") as db:

        def outdated():
            analysed.clear()
            return [hit.content for hit in db.memory.recall("Where does Ada live?") if hit.outdated_by]

        db.memory.store("Ada lives in Paris")
        later = db.memory.store("Ada lives in Lisbon")
        assert outdated() == ["Ada lives in Paris"]
        unrelated = db.memory.store("The printer jams")
        assert outdated() and not analysed
        db.memory.update(later.id, "Ada lives with two cats")
        assert not outdated() and set(analysed) == {"Ada lives with two cats"}
        db.memory.erase(unrelated.id)
        db.execute("CALL db.awaitErasures(60)")
        assert not outdated() and "Ada lives in Paris" in analysed
