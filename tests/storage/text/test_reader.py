"""Full-text options, against a naive computation, through changes, merges, compactions and checkpoints."""

import math
import random
from typing import Any, cast

import pytest
from pyroaring import BitMap

import memoradb
from memoradb.storage.opening.check import check
from memoradb.storage.text.ceilings import Ceilings
from memoradb.storage.text.passages import passages
from memoradb.storage.text.settings import Settings
from memoradb.storage.text.table import Table
from memoradb.storage.view import Element, TextQuery, TextTerm

WORDS = "ant bee cat dog eel fox gnu hen".split()
CREATE = "CREATE FULLTEXT INDEX i FOR (n:N) ON EACH [%s] OPTIONS {indexConfig: {`fulltext.analyzer`: 'simple', %s}}"
INDEX = CREATE % (
    "n.t",
    "`fulltext.passages`: true, `fulltext.partition`: 'ownerId', `fulltext.weights`: {t: 2}, "
    "`fulltext.neighbours`: {type: 'R', before: [0.7, 0.3], after: [0.4]}",
)
WRITES = (
    "CREATE (:N {k: $a, t: $t, ownerId: $p})",
    *["MATCH (n {k: $a}) SET n.t = $t"] * 4,
    *["MATCH (a {k: $a}), (b {k: $b}) CREATE (a)-[:R]->(b)"] * 3,
    "MATCH ({k: $a})-[r]->() DELETE r",
    "MATCH (n {k: $a}) SET n.ownerId = $p",
    "MATCH (n {k: $a}) REMOVE n.t",
    "MATCH (n {k: $a}) DETACH DELETE n",
)


def naive(view: Any, query: list) -> dict[int, float]:
    pairs = list(zip(*(ends.tolist() for ends in view.endpoints(view.relationships())), strict=True))
    leaving, reaching, found = dict(pairs), {b: a for a, b in pairs}, {}
    nodes = {slot: view.properties(Element.NODE, slot) for slot in view.nodes()}
    for owner in (None, "x"):
        texts = {slot: n["t"] for slot, n in nodes.items() if "t" in n and n.get("ownerId") == owner}
        rows = {(slot, i): t[a:b].split() for slot, t in texts.items() for i, (a, b) in enumerate(passages(t))}
        last = dict(list(rows))
        before: Any = {(slot, i): (slot, i - 1) for slot, i in rows if i}
        before |= {(b, 0): (a, last[a]) for a, b in leaving.items() if reaching[b] == a != b and {a, b} <= {*texts}}
        after, scores = {a: b for b, a in before.items()}, dict.fromkeys(rows, 0.0)
        mean = sum(map(len, rows.values())) / max(1, len(rows))
        for word in query:
            counts = {row: 2 * w.count(word) / (0.25 + 0.75 * len(w) / mean) for row, w in rows.items() if word in w}
            idf = math.log(1 + (len(rows) - len(counts) + 0.5) / (len(counts) + 0.5))
            own: Any = {row: idf * 2.2 * count / (count + 1.2) for row, count in counts.items()}
            for row in rows:
                near = (row, 1), (before.get(row), 0.7), (before.get(before.get(row)), 0.3), (after.get(row), 0.4)
                scores[row] += max(share * own.get(other, 0) for other, share in near)
        found |= {slot: score for (slot, _), score in sorted(scores.items(), key=lambda pair: pair[1]) if score}
    return found


def compare(view: Any, chance: random.Random) -> None:
    words = chance.sample(WORDS, 4)
    expected, text = naive(view, words), " ".join(words)
    hits = view.text_search("i", TextQuery(text, explained=True))
    assert dict(zip(hits.slots.tolist(), hits.scores.tolist(), strict=True)) == pytest.approx(expected)
    assert [sum(parts.values()) for parts in hits.parts] == pytest.approx(hits.scores.tolist())
    some = BitMap(chance.sample(range(30), chance.choice((2, 25))))
    assert view.text_search("i", text, 2, some).slots.tolist() == [s for s in hits.slots.tolist() if s in some][:2]
    own = [score for slot, score in expected.items() if view.item(Element.NODE, slot, "ownerId") is None]
    best = view.text_search("i", TextQuery(text, partition=(None,)), 3)
    assert best.scores.tolist() == pytest.approx(sorted(own, reverse=True)[:3])


@pytest.mark.parametrize("seed", range(2))
def test_every_state_scores_by_the_formula(seed, tmp_path, monkeypatch):
    small = {
        "segment.OPEN_SIZE": 16,
        "segment.SIZE_MAX": 600,
        "scoring.SUMMED_POSTINGS": 2,
        "stream.REWRITTEN_SIZE_MAX": 150,
    }
    small |= {"scoring.LOOK_UP_COST": 0, "scoring.COMMON": 3, "reader.CHANGED_MAX": 12, "prepared.DRAFT_CHARACTERS": 20}
    for name, value in small.items():
        monkeypatch.setattr(f"memoradb.storage.text.{name}", value)
    monkeypatch.setattr("memoradb.storage.store.graph_store.PRUNE_CHANGES", 4)
    monkeypatch.setattr("memoradb.storage.transactions.commit_pipeline.PACED_BYTES_MIN", 0)
    chance = random.Random(seed)
    for opening in range(3):
        with memoradb.open(tmp_path) as db:
            if not opening:
                db.execute(INDEX)
                db.execute("UNWIND range(0, 19) AS k CREATE (:N {k: k, t: 'ant bee'})")
            for step in range(12):
                old = db.snapshot()
                with db.transaction() as tx:
                    for write in range(6):
                        words = chance.choices(WORDS, [0.5**i for i in range(8)], k=chance.choice((2, 5, 9, 9, 200)))
                        a, b, p = *chance.choices(range(20), k=2), chance.choice((None, "x"))
                        tx.execute(chance.choice(WRITES), {"a": a, "b": b, "p": p, "t": " ".join(words)})
                        if write % 3 == 2:
                            compare(cast(Any, tx)._begun.view, chance)
                    if step % 5 == 4:
                        tx.rollback()
                if step == 6:
                    db.storage.checkpoint()
                db.storage.reclaimer.job.run()
                compare(db.snapshot(), chance)
                compare(old, chance)
    assert check(str(tmp_path)).problems == []


@pytest.mark.parametrize("owner", [None, "x"])
def test_ceilings_outlast_writes_and_change_no_result(owner, monkeypatch):
    chance, words, computed = random.Random(1), [f"w{'o' * i}" for i in range(150)], []

    def text(size: int) -> str:
        return " ".join(chance.choices(words, [1 / (1 + i) for i in range(150)], k=size))

    compute = Ceilings._computed
    monkeypatch.setattr(Ceilings, "_computed", lambda *args: computed.append(args[2].name) or compute(*args))
    with memoradb.open(None) as db:
        db.execute(INDEX)
        texts = [text(chance.randrange(2, 20)) for _ in range(2_000)]
        db.execute("UNWIND range(0, 1999) AS k CREATE (:N {k: k, t: $texts[k]})", {"texts": texts})
        db.execute("MATCH (a:N), (b:N) WHERE b.k = a.k + 7 CREATE (a)-[:R]->(b)")
        for _ in range(40):
            query = f"w wo^0.3 {text(chance.choice((1, 4, 80)))}"
            a = db.snapshot().text_search("i", query, 1).slots.item()
            db.execute(chance.choice(WRITES), {"a": a, "b": chance.randrange(2_000), "p": owner, "t": text(6)})
            for among in (None, BitMap(range(0, 2_100, 2))):
                best, whole = (db.snapshot().text_search("i", query, k, among) for k in (5, None))
                assert best.slots.tolist() == whole.slots.tolist()[:5]
                assert best.scores.tolist() == whole.scores.tolist()[:5]
    assert owner or computed.count("w") == 1


def test_batches_and_long_texts_are_indexed_before_the_commit(monkeypatch):
    with memoradb.open(None) as db:
        db.execute(INDEX)
        adopted, adopt = [], Table.adopt
        monkeypatch.setattr(Table, "adopt", lambda *args: adopted.append(args[1].count) or adopt(*args))
        db.execute("UNWIND range(0, 199) AS k CREATE (:N {k: k, ownerId: k % 2, t: $t})", {"t": "ant " * 30})
        db.execute("MATCH (n {k: 3}) SET n.t = $t", {"t": "bee " * 8_000})
        assert adopted == [200, 100]
        assert db.snapshot().text_search("i", TextQuery("bee", partition=(1,))).slots.tolist() == [3]


def test_overwritten_texts_do_not_pile_up():
    with memoradb.open(None) as db:
        db.execute(INDEX)
        db.execute("UNWIND range(1, 300) AS k CREATE (:N {k: k})")
        for turn in range(12):
            db.execute("MATCH (n) SET n.t = toString(n.k + 1000 * $turn)", {"turn": turn})
        db.checkpoint()  # makes the pass that the reclaimer's job would make within seconds
        version = db.snapshot().text_reader("i").version
        assert version.count == len(version.vocabulary) < 2_000
        assert len(db.snapshot().text_terms("i")) == 300


def test_opening_analyses_no_text_and_maps_the_segments(tmp_path, monkeypatch):
    with memoradb.open(tmp_path) as db:
        db.execute(INDEX)
        db.execute("CREATE (:N {t: $t}), (:N {t: ['ant', 'bee']}), (:N {t: 7})", {"t": "ant " * 5_000 + "cat dog"})
        db.storage.checkpoint()
    monkeypatch.delattr(Settings, "analysed")
    with memoradb.open(tmp_path) as db:
        view = db.snapshot()
        (passage,) = view.text_search("i", TextQuery('"cat dog"', explained=True)).passages
        assert passage == ("t", 19_839, 20_007)
        assert view.text_search("i", "ant -dog").slots.tolist() == [1]
        assert view.text_terms("i", 1) == [TextTerm("ant", 64, 1), TextTerm("bee", 1, 1)]
        assert view.text_terms("i")[0] == TextTerm("ant", 64, 5_001)
        assert not any(segment.memory_bytes for segment in view.text_reader("i").version.segments)


def test_a_field_counts_by_its_weight():
    with memoradb.open(None) as db:
        db.execute(CREATE % ("n.t, n.u", "`fulltext.weights`: {u: 3}"))
        db.execute("CREATE (:N {t: 'ant', u: 'bee'}), (:N {t: 'bee', u: 'ant'})")
        assert db.snapshot().text_search("i", "ant").slots.tolist() == [1, 0]


def test_the_statement_that_is_shown_creates_the_same_index():
    with memoradb.open(None) as db, memoradb.open(None) as other:
        db.execute(INDEX)
        ((properties, statement),) = db.execute("SHOW FULLTEXT INDEXES YIELD properties, createStatement").rows
        other.execute(statement)
        assert properties == ["t"] and other.snapshot().indexes() == db.snapshot().indexes()


@pytest.mark.parametrize(
    "option", ["weights`: {u: 2}", "weights`: {t: 0}", "partition`: 1", "neighbours`: {type: 'R', after: [2]}"]
)
def test_a_wrong_option_is_named(option):
    with memoradb.open(None) as db, pytest.raises(memoradb.MemoraDBError, match=option.partition("`")[0]):
        db.execute(CREATE % ("n.t", f"`fulltext.{option}"))
