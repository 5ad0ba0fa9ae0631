"""A small database with each kind of index, the operations that the sweep interrupts, and the judge of their writes."""

import gc
import itertools
import shutil
from contextlib import ExitStack, contextmanager

import memoradb
from memoradb.core.concurrency import sections
from memoradb.sharing.holder import holder_of
from memoradb.storage.opening.check import check
from tests.backends import reaching
from tests.waiting import eventually

FIRST_MARKS = 3
SCHEMA = (
    "CREATE INDEX FOR (m:Mark) ON (m.n)",
    "CREATE TEXT INDEX FOR (m:Mark) ON (m.text)",
    "CREATE POINT INDEX FOR (m:Mark) ON (m.place)",
    "CREATE FULLTEXT INDEX words FOR (m:Mark) ON EACH [m.text]",
    "CREATE VECTOR INDEX near FOR (m:Mark) ON (m.vector) OPTIONS {indexConfig: {`vector.dimensions`: 2}}",
    "CREATE (:Total {n: 0})",
)
BRIEF_WRITE = "CREATE (:Mark {n: $n, text: 'a mark'})"
WRITE = """MATCH (t:Total) SET t.n = t.n + 1
CREATE (t)-[:COUNTS]->(:Mark {n: $n, text: 'a mark', place: point({x: 1, y: 1}), vector: [1.0, 0.5]})"""
STORED = "MATCH (m:Mark) RETURN m.n"
COUNTED = "MATCH (t:Total) RETURN t.n = COUNT { (t)-->(:Mark) }"
SEARCHES = (
    "CALL db.index.fulltext.queryNodes('words', 'mark') YIELD node RETURN count(node)",
    "CALL db.index.vector.queryNodes('near', 3, [1.0, 0.0]) YIELD node RETURN count(node)",
    "MATCH (m:Mark) WHERE m.text CONTAINS 'mark' RETURN count(m)",
    "MATCH (m:Mark) WHERE point.distance(m.place, point({x: 0, y: 0})) < 9 RETURN count(m)",
)
WITHOUT_EFFECT = (memoradb.TransactionError, memoradb.DatabaseClosed)
"""The errors that promise that nothing was written."""


def fill(db):
    for statement in SCHEMA:
        db.execute(statement)
    for n in range(FIRST_MARKS):
        db.execute(WRITE, {"n": n})


class Scene:
    """One database, reached in one way. Each write has a number, and must be stored if it was acknowledged."""

    def __init__(self, mode, folder, template):
        self.mode = mode
        self.is_embedded = mode in ("memory", "held")
        self.folder = folder
        self._numbers = itertools.count(FIRST_MARKS)
        self.acknowledged = set(range(FIRST_MARKS))
        self.refused = set()
        self._joined = set()
        """The writes that have joined the running block, and share its fate."""
        self._exits = ExitStack()
        if mode == "memory":
            self._reach = memoradb.open
        else:
            shutil.copytree(template, folder / "store")
            self._reach = self._exits.enter_context(reaching(mode, folder))
        self.connect()

    def connect(self):
        """Open the database, or connect to it, without anything in the caches."""
        self.db = self._reach()
        if self.mode == "memory":
            self.acknowledged = set(range(FIRST_MARKS))
            fill(self.db)
        if self.is_embedded:
            self.db.register_procedure("test.write", [("n", "INTEGER")], [], self._write_nested)

    def _write_nested(self, n):
        self.db.execute(WRITE, {"n": n})

    @contextmanager
    def mark(self, is_atomic=True):
        """Yield the number for a write, and note whether the block acknowledges it."""
        n = next(self._numbers)
        try:
            yield n
        except WITHOUT_EFFECT:
            if is_atomic:
                self.refused.add(n)
            raise
        if n not in self._joined:
            self.acknowledged.add(n)

    @contextmanager
    def _block(self, **options):
        with self.mark() as n:
            try:
                with self.db.transaction(**options) as tx:
                    yield tx, n
                self.acknowledged |= self._joined
            except WITHOUT_EFFECT:
                self.refused |= self._joined
                raise
            finally:
                self._joined = set()

    @property
    def is_closed(self):
        try:
            self.db._check_open()
        except memoradb.DatabaseClosed:
            return True
        return False

    def judge(self, db):
        acknowledged = set(self.acknowledged)
        stored = db.execute(STORED).column("m.n")
        assert len(stored) == len(set(stored)), "a write was stored twice"
        assert acknowledged <= set(stored), "an acknowledged write is lost"
        assert not self.refused & set(stored), "a write that failed is stored"
        assert db.execute(COUNTED).value(), "a write is stored in part"

    def end(self):
        """Close everything, and check the files."""
        self.db.close()
        self._exits.close()
        if self.mode != "memory":
            gc.collect()  # an exception may have kept a handle from its caller
            eventually(lambda: holder_of(str(self.folder / "store")) is None)
            assert not check(str(self.folder / "store")).problems
            with memoradb.open(self.folder / "store") as db:
                self.judge(db)

    # --- the operations that read

    def lookup(self):
        assert self.db.execute("MATCH (m:Mark {n: $n}) RETURN m.text", {"n": 1}).value() == "a mark"

    def search(self):
        for statement in SEARCHES:
            assert self.db.execute(statement).value() >= FIRST_MARKS

    def past(self):
        assert self.db.execute(f"AS OF TRANSACTION {len(SCHEMA) + 1} {STORED}").value() == 0

    def feed(self):
        assert list(self.db.changes(self.db.bookmark - 1, wait_ms=1)) or self.is_closed

    # --- the others

    def brief_write(self):
        with self.mark() as n:
            self.db.execute(BRIEF_WRITE, {"n": n})

    def write(self):
        is_between_calls = not sections.local.state.calls
        with self.mark() as n:
            if self.db.execute(WRITE, {"n": n}, timeout_ms=3_600_000).summary.transaction is None:
                assert is_between_calls, "a call that has interrupted one of ours has joined its block"
                self._joined.add(n)

    def transaction(self):
        with self._block(check="statement") as (tx, n):
            tx.execute(WRITE, {"n": n})

    def nested_blocks(self):
        with self._block() as (_, n), self.db.transaction():
            self.db.execute(WRITE, {"n": n})
            self.db.restricted("ada").execute("MATCH (n) RETURN count(n)")

    def batches(self):
        with self.mark(is_atomic=False) as n:
            self.db.execute(f"UNWIND [1] AS one CALL (one) {{ {WRITE} }} IN TRANSACTIONS", {"n": n})

    def procedure(self):
        with self.mark() as n:
            self.db.execute("CALL test.write($n)", {"n": n})

    def bulk_import(self):
        with self.mark(is_atomic=False) as n:
            self.db.import_nodes("Mark", {"n": [n]})

    def remember(self):
        self.db.memory.store("The parcel has arrived.")
        assert self.db.memory.recall("parcel")

    def schema(self):
        self.db.execute("CREATE INDEX totals IF NOT EXISTS FOR (t:Total) ON (t.n)")
        self.db.execute("CALL db.awaitIndexes()")
        self.db.execute("DROP INDEX totals IF EXISTS")

    def checkpoint(self):
        self.db.checkpoint()

    def second_handle(self):
        self._reach().close()

    def reopen(self):
        self.db.close()
        self.db = self._reach()
