"""What is computed from a text is kept across commits, within a bound, and until a purge."""

from contextvars import copy_context

import memoradb
from memoradb.memory import memo
from memoradb.memory.conflicts import updates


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
    analysed, spelled_out = [], updates._spelled_out
    monkeypatch.setattr(updates, "_spelled_out", lambda text: analysed.append(text) or spelled_out(text))
    with memoradb.open(tmp_path / "store") as db:

        def outdated():
            analysed.clear()
            return [hit.content for hit in db.memory.recall("Where does Ada live?") if hit.outdated_by]

        db.memory.store("Ada lives in Paris")
        later = db.memory.store("Ada lives in Lisbon")
        assert outdated() == ["Ada lives in Paris"]
        unrelated = db.memory.store("The printer jams")
        assert outdated() and not analysed
        db.memory.update(later.id, "Ada lives in Rome")
        assert outdated() and set(analysed) == {"Ada lives in Rome"}
        db.memory.erase(unrelated.id)
        db.execute("CALL db.awaitErasures(60)")
        assert outdated() and "Ada lives in Paris" in analysed
