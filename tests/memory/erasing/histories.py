"""Stores with a random history of the changes that an erasure must see through."""

import random
from contextlib import suppress

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import MemoraDBError
from memoradb.core.rng import SeededRandom
from memoradb.core.temporal.calendar import SECOND_NS

WORDS = ("quokka", "Ada", "kiln", "planned", "Ann", "ferry", "0171 5550123", "Bo")


def with_history(path, seed, limit="all", steps=40):
    """Return an open store. The same arguments give the same ids."""
    rng, clock = random.Random(seed), ManualClock(1_750_000_000 * SECOND_NS)
    db = memoradb.open(path, clock=clock, random=SeededRandom(seed), history=limit, durability="relaxed")
    db.storage.purger.finish()  # so that erased nodes stay in the history
    db.memory.store("The first of all the memories")
    for _ in range(steps):
        clock.advance(SECOND_NS)
        with suppress(MemoraDBError):
            _step(db, rng)
    return db


def _step(db, rng):
    memory, pick = db.memory, rng.choice
    ids = db.execute("MATCH (m:Memory) RETURN m.id AS id ORDER BY id").column("id") or ["none"]
    id, other, space = pick(ids), pick(ids), pick([None, None, "team"])
    text = f"They say that {' and '.join(rng.sample(WORDS, 2))} make {rng.randrange(100)}"

    def on_memory(statement):
        return lambda: db.execute(f"MATCH (m:Memory {{id: $id}}) {statement}", {"id": id, "text": text})

    turn = [{"role": "user", "content": text}, {"role": "assistant", "content": f"You said: {text}"}]
    pick(
        [
            lambda: memory.store(text, session=pick("ab"), about=pick(WORDS), space=space, episode=f"I said {text}"),
            lambda: memory.store(text, subject="Ada", predicate="owns", object=pick(WORDS), project="shop"),
            lambda: memory.store(text, based_on=[id], speaker="Bo", metadata={"note": pick(WORDS)}),
            lambda: memory.store_all([{"content": f"{text}, {n}", "about": "Ann"} for n in range(5)]),
            lambda: memory.add(turn, session=pick("ab"), space=space),
            lambda: memory.update(id, text, reason=pick(WORDS)),
            lambda: memory.update(id, about=pick(WORDS)),
            lambda: memory.forget(id, pick(["archive", "hide"])),
            lambda: memory.merge([id, other]),
            lambda: memory.move(id, project=pick(WORDS)),
            lambda: memory.erase(id),
            on_memory("DETACH DELETE m"),
            on_memory("SET m.note = $text"),
            on_memory("REMOVE m.note, m.project, m.space"),
            on_memory("MATCH (m)-[r]-() DELETE r"),
            on_memory("CREATE (m)-[:SAME]->(m), (:Foreign {text: $text})-[:OWNS]->(m)"),
            db.checkpoint,
        ]
    )()
