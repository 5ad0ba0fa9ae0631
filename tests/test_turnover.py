"""Whatever comes and goes leaves nothing behind.

Each case replaces a constant live set for three equal periods. After the first and the third, all memory that the
database can reach is charged to fields, and a field that has grown fails the test unless it is listed with its limit.
"""

import asyncio
import gc
import json
import socket
import sys
from contextlib import closing
from functools import partial
from time import monotonic

import pytest

import memoradb
from memoradb.core.concurrency.sections import catcher
from memoradb.server.config import ServerConfig
from memoradb.server.endpoint import Endpoint
from memoradb.server.hook import OPTIONS, serving
from memoradb.server.transport import traffic
from memoradb.storage.view import IndexKind
from tests import campaigns
from tests.server import ways_in
from tests.server.served import serve
from tests.storage.reachable import bytes_by_field
from tests.waiting import PATIENCE_SECONDS

pytestmark = pytest.mark.gate

LIVE = 40
ROUNDS = campaigns.count(sample=12, soak=300)
"""The turnovers in a period."""

NOISE_BYTES = 1_500
"""Growth that a table's next size, or a part that is not yet worth a rewrite, explains."""

ID_BYTES, NAME_BYTES = 24, 250
MAY_GROW = {
    # Ids and slots are never reused. These have bytes for each deleted element, with room for arrays that double.
    "RelationshipTable.source": 12,
    "RelationshipTable.target": 12,
    "RelationshipTable.type_code": 3,
    "_Level.ids": ID_BYTES,
    "_Level.slots": ID_BYTES,
    "_Level.order": ID_BYTES,
    # A sample of the live values, whose size depends on which they are.
    "ValueSummary._keys": 4,
    # Four bytes for each slot, until an index has one row in ``SPARSE_NODES_PER_ROW`` slots.
    "Links.last": 40,
}
"""The bytes that a field may gain for each element that has come and gone."""

BOUNDED = {
    # The files of the checkpoints that are kept.
    "Summary.paths": 10_000,
    # A dictionary keeps the table that it had when it was fullest.
    "Overwrites.by_slot": 20_000,
    "memoradb.server.bolt.answers._flat_success": 50_000,
    # A pool starts another thread, up to its limit, when work arrives just before one becomes idle.
    "ThreadPool._threads": 50_000,
    # A job has its one thread only while it works.
    "Job._thread": 50_000,
    # A checkpoint drops the corpus only if it replaces the segments.
    "Cached.corpora": 5_000,
    # These have the most recent words, up to their ``lru_cache`` size.
    "memoradb.memory.conflicts.contradictions.stem": 4_000_000,
    "memoradb.memory.conflicts.outlines._kind": 4_000_000,
    "memoradb.memory.conflicts.outlines._term": 4_000_000,
}
"""The most bytes of fields whose size goes up and down."""

NAMES = dict.fromkeys(
    (
        "GraphStore.columns",
        "GraphStore.types",
        "GraphStore.type_codes",
        "GraphStore.adjacency",
        "GraphStore._states",
        "KeyIndex.keys",
        "KeyIndex.numbers",
        "LabelSets._pages",
        "LabelSets._page_numbers",
        "PinnedDict._pages",
        "PinnedDict._page_numbers",
        "_Page.union",
    ),
    NAME_BYTES,
)
"""What a label, type or key that is no longer used may keep in each of these fields."""

SMALL_LIMITS = {
    "core.limits.SPACES_CACHE_BYTES": 200_000,
    "memory.activity.conversations.SESSIONS_MAX": 5,
    "memory.activity.question_log.FILE_BYTES": 2_000,
    "memory.activity.question_log.FILES_MAX": 2,
    "memory.activity.question_log.PROMPTS_MAX": 5,
    "server.hook.delivery.SESSIONS_MAX": 5,
    "storage.documents.index.JOURNAL_MAX": 4,
    "storage.graph.adjacency.EARLY_FOLD_MIN": 16,
    "storage.graph.deletions.DELETIONS_KEPT": 16,
    "storage.history.log_records.NEWEST_BYTES_MAX": 1_000,
    "storage.text.analysis._CACHED_MAX": 8,
}
"""Bounded containers, made so small that they are full after the first period. Otherwise they would hide the rest."""

CREATE = "UNWIND $ids AS i CREATE "
TEXT = "'shared words and word' + i + ' of ' + i % 7"
VECTOR = "vector([1.0, i % 7, i % 5, i])"
DIMENSIONS = "OPTIONS {indexConfig: {`vector.dimensions`: 4}}"
INDEXES = {
    IndexKind.RANGE: ("CREATE INDEX FOR (n:N) ON (n.v)", "datetime({epochSeconds: i})", "n.v > datetime()"),
    IndexKind.UNIQUE: ("CREATE CONSTRAINT FOR (n:N) REQUIRE n.v IS UNIQUE", "'token ' + i", "n.v > 'token 5'"),
    IndexKind.KEY: ("CREATE CONSTRAINT FOR (n:N) REQUIRE (n.v, n.i) IS NODE KEY", "'token ' + i", "n.v = 'token 5'"),
    IndexKind.TEXT: ("CREATE TEXT INDEX FOR (n:N) ON (n.v)", TEXT, "n.v CONTAINS 'word1'"),
    IndexKind.POINT: (
        "CREATE POINT INDEX FOR (n:N) ON (n.v)",
        "point({x: i, y: 1})",
        "point.distance(n.v, point({x: 1, y: 1})) < 5",
    ),
    IndexKind.FULLTEXT: (
        "CREATE FULLTEXT INDEX words FOR (n:N) ON EACH [n.v]",
        TEXT,
        "EXISTS { CALL db.index.fulltext.queryNodes('words', 'shared word1* wodr~') YIELD node RETURN node }",
    ),
    IndexKind.VECTOR: (
        f"CREATE VECTOR INDEX near FOR (n:N) ON (n.v) {DIMENSIONS}",
        VECTOR,
        "EXISTS { CALL db.index.vector.queryNodes('near', 3, [1, 2, 3, 4]) YIELD node RETURN node }",
    ),
}
"""For each kind of index that has entries: how to create one, a value for the number ``i``, and a search."""

WITHOUT_ENTRIES = {IndexKind.LOOKUP, IndexKind.EXISTENCE, IndexKind.TYPE}

KEYS = {
    "property keys": ("(n:N) SET n['key ' + i] = i", NAMES),
    "labels": ("(:N:$('Label ' + i))", NAMES),
    "types": ("(:N)-[:$('TYPE ' + i)]->(:N)", NAMES),
    "relationships": ("(:N)-[:R {weight: i, note: 'note ' + i}]->(:N)", {}),
    "long values": ("(:N {text: reduce(text = '', k IN range(0, 60) | text + ' word ' + i), list: [i, i]})", {}),
}

places = pytest.mark.parametrize("has_files", [True, False], ids=["files", "memory"])


@pytest.fixture(autouse=True)
def small_limits(monkeypatch):
    for name, value in SMALL_LIMITS.items():
        monkeypatch.setattr(f"memoradb.{name}", value)


def opened(tmp_path, has_files):
    return memoradb.open(tmp_path if has_files else None, history="1KB", durability="relaxed")


def module_globals():
    """Leave out what leads to other tests: pytest's signal handlers, and the connections, which one case counts."""
    modules = [module for name, module in list(sys.modules.items()) if name.startswith("memoradb.")]
    found = {f"{module.__name__}.{name}": value for module in modules for name, value in list(vars(module).items())}
    return {name: value for name, value in found.items() if value is not traffic.connections and value is not catcher}


def assert_nothing_grows(db, turn_over, roots=dict, may_grow=None, live=LIVE, rounds=ROUNDS):
    """Call ``turn_over`` with new numbers in each round. ``roots`` returns what to walk besides the database."""
    sizes = []
    for period in range(3):
        for round in range(period * rounds, (period + 1) * rounds):
            turn_over(list(range(round * live, (round + 1) * live)))
            if not db.storage.supervisor.uses_threads:
                db.storage.supervisor.run_due()
        db.checkpoint()
        db.checkpoint()
        if period != 1:
            gc.collect()
            sizes.append(bytes_by_field({"database": db, **roots()}))
    (before, after), turned = sizes, 2 * rounds * live
    allowed = MAY_GROW | (may_grow or {})
    grown = [
        f"{field} grew from {before[field]:,} to {after[field]:,} bytes"
        for field, growth in (after - before).most_common()
        if growth > max(NOISE_BYTES, min(before[field] / 2, 8 * turned)) + allowed.get(field, 0) * turned
        and after[field] > BOUNDED.get(field, 0)
    ]
    if grown:
        pytest.fail("\n".join(grown[:10]))


def test_a_leak_is_named(monkeypatch):
    monkeypatch.setattr("memoradb.storage.index.postings.Postings.is_wasteful", False)

    def turn_over(ids):
        db.execute("MATCH (n:N) WHERE n.v > 0 DELETE n")  # an index that is emptied starts afresh
        db.execute(f"{CREATE} (:N {{v: i}})", {"ids": ids})

    with memoradb.open(history="1KB") as db:
        db.execute(INDEXES[IndexKind.RANGE][0])
        with pytest.raises(pytest.fail.Exception, match=r"Postings\._log grew"):
            assert_nothing_grows(db, turn_over)


def test_no_statement_leaves_its_snapshot_to_the_garbage_collector():
    with memoradb.open() as db:
        gc.collect()
        gc.disable()
        try:
            db.memory.add([{"role": "user", "content": "My locker is number 5."}], session="chat")
            for caller in (db, db.restricted("")):
                for operation in (caller.memory.context, caller.memory.recall, caller.memory.store):
                    operation("Which locker is mine?")
                caller.execute("MATCH (n)-[*1..2]-(m) SET n.seen = 1 RETURN count(DISTINCT m)")
            db.execute("MATCH (n) DETACH DELETE n")
            assert db.storage.store.prune() == db.storage.position
        finally:
            gc.enable()


def test_each_kind_of_index_has_a_case():
    assert set(IndexKind) == INDEXES.keys() | WITHOUT_ENTRIES


@places
@pytest.mark.usefixtures("manual_jobs")
@pytest.mark.parametrize("is_overwritten", [False, True], ids=["deleted", "overwritten"])
@pytest.mark.parametrize("kind", INDEXES, ids=lambda kind: kind.name.lower())
def test_an_index_forgets_its_old_entries(kind, is_overwritten, has_files, tmp_path):
    index, value, search = INDEXES[kind]

    def turn_over(ids):
        # The first node stays, because an index that is emptied starts afresh.
        if is_overwritten and ids[0]:
            db.execute(f"MATCH (n:N) WHERE n.i > 0 WITH n, n.i + {LIVE} AS i SET n.i = i, n.v = {value}")
        else:
            db.execute("MATCH (n:N) WHERE n.i > 0 DELETE n")
            db.execute(f"{CREATE} (:N {{i: i, v: {value}}})", {"ids": ids})
        db.execute(f"MATCH (n:N) WHERE {search} RETURN n.i LIMIT 1")

    with opened(tmp_path, has_files) as db:
        db.execute(index)
        assert_nothing_grows(db, turn_over)


@places
@pytest.mark.usefixtures("manual_jobs")
@pytest.mark.parametrize("case", KEYS)
def test_only_the_names_of_deleted_elements_stay(case, has_files, tmp_path):
    pattern, may_grow = KEYS[case]

    def turn_over(ids):
        db.execute("MATCH (n:N) DETACH DELETE n")
        db.execute(CREATE + pattern, {"ids": ids})
        db.execute("MATCH (n) OPTIONAL MATCH (n)-[r]-() RETURN n, r")

    with opened(tmp_path, has_files) as db:
        assert_nothing_grows(db, turn_over, may_grow=may_grow)


@places
@pytest.mark.usefixtures("manual_jobs")
def test_the_users_of_a_memory_come_and_go(has_files, tmp_path):
    def turn_over(ids):
        db.execute("MATCH (n) WHERE n.space IS NOT NULL DETACH DELETE n")
        for id in ids:
            user = db.restricted(f"user {id}")
            user.memory.add([{"role": "user", "content": f"My locker is number {id}."}], session=f"chat {id}")
            user.memory.context("Which locker is mine?")

    with opened(tmp_path, has_files) as db:
        # A space from which memories were deleted has a note until it is erased, so that its erasure purges the files.
        assert_nothing_grows(db, turn_over, module_globals, {"GraphStore.notes": NAME_BYTES}, live=3)


def test_connections_and_tokens_come_and_go(tmp_path, monkeypatch):
    def turn_over(ids):
        for id in ids:
            secret = root.execute(f"CREATE TOKEN token{id} FOR root").value()
            with ways_in.connect(getattr(served, ways_in.URLS[id % 3]), token=secret) as client:
                client.execute("RETURN $id", {"id": id})
                with client.begin() as transaction:
                    transaction.execute("CREATE (n) DELETE n")
            root.execute(f"DROP TOKEN token{id} FOR root")

    earlier = set(traffic.connections)
    monkeypatch.setattr(memoradb, "open", partial(memoradb.open, history="1KB", durability="relaxed"))
    with serve(path=tmp_path, bolt=True) as served:
        served.database.execute("CREATE USER root SET PASSWORD 'a long password' CHANGE NOT REQUIRED")
        served.database.execute("GRANT ROLE admin TO root")
        with memoradb.connect(served.wire_url, user="root", password="a long password") as root:
            assert_nothing_grows(
                served.database, turn_over, lambda: {"server": served.server, **module_globals()}, live=3
            )
        # Each protocol has had three connections for each of ROUNDS.
        assert len(traffic.connections - earlier) < ROUNDS


def test_the_sessions_of_assistants_come_and_go(tmp_path):
    async def send(event):
        options = (f"deadline={monotonic() + PATIENCE_SECONDS}", f"cwd={tmp_path}")
        raw = b"".join(OPTIONS + option.encode() for option in options) + OPTIONS * 2 + json.dumps(event).encode()
        hook, holder = socket.socketpair()
        answering = asyncio.create_task(serving.serve(endpoint, holder, ""))
        reader, writer = await asyncio.open_connection(sock=hook)
        with closing(writer):
            writer.write(len(raw).to_bytes(4) + raw)
            await reader.readexactly(int.from_bytes(await reader.readexactly(4)))
        await answering

    def turn_over(ids):
        for id in ids:
            for name in ("SessionStart", "UserPromptSubmit", "Stop"):
                runner.run(send({"hook_event_name": name, "session_id": f"s{id}", "prompt": f"How to brew tea {id}?"}))

    with (
        opened(tmp_path / "db", True) as db,
        asyncio.Runner() as runner,
        closing(Endpoint(db, ServerConfig())) as endpoint,
    ):
        db.memory.store("Always brew the tea at ninety degrees.", type="preference")
        assert_nothing_grows(db, turn_over, lambda: {"holder": endpoint, **module_globals()}, live=3)
