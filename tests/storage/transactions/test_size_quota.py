"""The size that commits keep up equals that of the graph, however it is stored."""

from random import Random

import pytest

import memoradb
from memoradb.core.errors import LimitError
from memoradb.storage.transactions.size_quota import SizeLimits, SizeQuota, measure
from tests.campaigns import seeds

SOME = "MATCH (n) WHERE n.number % 5 = $number"
EDITS = [
    "UNWIND range(0, 9 * $number) AS i CREATE ({number: i, space: $space, value: $value})-[:TO {value: $value}]->()",
    f"{SOME} SET n.value = $value",
    f"{SOME} SET n.value = vector([1, 2, 3], 3, FLOAT32), n.at = datetime()",
    f"{SOME} SET n.space = $space",
    f"{SOME} MATCH (n)-[r]->() SET r = {{other: $value}}",
    f"{SOME} DETACH DELETE n",
]
VALUES = [None, 1, 2.5, True, "tea", "茶" * 300, b"ab", ["a", "bc"], [1, 2], [0.5] * 64]


def limited(db, limits):
    db.storage.pipeline.size_quota = SizeQuota(lambda principal: limits, lambda: None)
    return db.storage.pipeline.size_quota


@seeds(quick=3, soak=200)
def test_the_running_size_is_the_measured_one(seeds, tmp_path):
    for seed in seeds:
        chance = Random(seed)
        with memoradb.open(tmp_path / str(seed), durability="relaxed") as db:
            quota = limited(db, SizeLimits(graph=10**9))
            for text in [EDITS[0], *chance.choices(EDITS, k=40)]:
                space, value = chance.choice([None, "ada", "bo"]), chance.choice(VALUES)
                db.execute(text, {"number": chance.randrange(5), "space": space, "value": value})
                assert quota._sizes == measure(db.storage.snapshot()), (seed, text)
        with memoradb.open(tmp_path / str(seed)) as db:
            assert measure(db.storage.snapshot()).total() == quota.bytes


def test_only_growth_past_the_limit_is_refused():
    with memoradb.open() as db:
        db.execute("CREATE ({text: $text})", {"text": "x" * 1_000})
        quota = limited(db, SizeLimits(graph=100))
        for length in (1_000, 500, 1, 28):
            db.execute("MATCH (n) SET n.text = $text", {"text": "y" * length})
        with pytest.raises(LimitError):
            db.execute("MATCH (n) SET n.text = n.text + 'y'")
        assert quota.bytes == 100


@pytest.mark.parametrize("scope", ["graph", "space"])
@pytest.mark.parametrize("before", [0, 64])
def test_a_write_may_fill_the_quota_to_the_last_byte(scope, before):
    with memoradb.open() as db:
        if before:
            db.execute("CREATE ()")
        limited(db, SizeLimits(**{scope: before + 63}))
        with pytest.raises(LimitError):
            db.execute("CREATE ()")
        limited(db, SizeLimits(**{scope: before + 64}))
        db.execute("CREATE ()")


@pytest.mark.parametrize("scope", ["graph", "space"])
def test_an_erasure_is_admitted_even_if_it_grows_a_store_that_is_over_its_quota(scope):
    """Erasing a memory creates the nodes anew that have told of it, and links its neighbours."""
    grow = "CREATE (:Repair {text: 'longer than what is erased'})"
    with memoradb.open() as db:
        db.execute("CREATE (:Secret), (:Kept)")
        quota = limited(db, SizeLimits(**{scope: 1}))
        db.execute(f"MATCH (n:Secret) {grow} WITH n CALL db.erase(n) YIELD erasure RETURN erasure")
        assert quota.bytes == measure(db.storage.snapshot()).total() > 2 * 64
        for refused in (grow, f"MATCH (n:Kept) {grow} DELETE n"):
            with pytest.raises(LimitError):
                db.execute(refused)
