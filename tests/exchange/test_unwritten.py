"""Sessions that are imported in batches give the store that one session after another gives."""

import json
import random
import shutil
from datetime import timedelta

import pytest

import memoradb
from memoradb.core.errors import ArgumentError
from memoradb.exchange import importing
from memoradb.exchange.importing import Import, import_source
from memoradb.memory.memory import Memory
from tests.campaigns import seeds
from tests.exchange.claude_records import START, Transcript

HEARTBEAT = "Read HEARTBEAT.md and reply HEARTBEAT_OK if nothing needs attention."
BAN = "Never push to the main branch without asking the team first."
LIFTED = "Always push to the main branch without asking the team first."
HIDDEN = "My brother Osric is in the Wexford clinic."
MEMORIES = """\
MATCH (m:Memory) RETURN m {.key, .content, .status, .hidden, .excluded, .message, .project, .path, .sources, .removed},
  [(m)-[link]->(other) | type(link) + ' ' + coalesce(other.key, other.id)] ORDER BY m.id"""
SESSIONS = "MATCH (s:Session) RETURN s.id, s.kind, s.turn ORDER BY s.id"


class Sessions:
    """Writes transcripts that are read in the order in which they are begun."""

    def __init__(self, folder):
        self.folder, self.all = folder, []
        folder.mkdir()

    def begin(self, *texts):
        number = len(self.all)
        session = Transcript(self.folder, f"{number:08}-1111-4111-8111-111111111111")
        session.start, session.count = START + timedelta(hours=number), 1_000 * number
        self.all.append(session)
        for prompt, reply in zip(texts[::2], texts[1::2], strict=True):
            session.turn(prompt, reply)
        return session

    def fork(self, parent):
        session = self.begin()
        session.path.write_text(parent.path.read_text().replace(parent.name, session.name))
        session.last = parent.last
        return session

    def talk(self, chance):
        """Begin, fork or continue a session, with texts that other sessions have too."""
        how = chance.choice(("begin",) * 4 + ("fork", "continue")) if self.all else "begin"
        other = chance.choice(self.all or [None])
        session = other if how == "continue" else self.fork(other) if how == "fork" else self.begin()
        for _ in range(chance.choice((1, 1, 2, 3))):
            own, before = f"Count the herons of pond {session.count}", session.last
            rare = ("A <private>rash</private>", f"{HIDDEN} Call 0161 496 0123.", "Ring 0161 496 0123", "token=ab12cd3")
            prompts = (HEARTBEAT, BAN, LIFTED, "ping", "<scheduled-task>Check</scheduled-task>", own, own, own)
            session.prompt(chance.choice(rare if chance.random() < 0.1 else prompts))
            if chance.random() < 0.05:
                session.call("mcp__memoradb__store_memory", given={"content": "Herons eat fish."})
            session.reply(chance.choice(("OK", "OK", "Done.", f"There are {session.count}.")))
            if chance.random() < 0.05:
                session.last = before  # the user rewinds


def state(db):
    memories = [(memory, sorted(links)) for memory, links in db.execute(MEMORIES).rows]
    return memories, list(db.execute(SESSIONS).rows)


def one_by_one(patch):
    add_session = Import.add_session

    def add_and_store(self, *arguments):
        add_session(self, *arguments)
        self._sessions.flush()

    patch.setattr(Import, "add_session", add_and_store)


def imports(folder, seed):
    """Import sessions, more of them, and all again after their source was removed. Yield each report and state."""
    chance, sessions = random.Random(seed), Sessions(folder)
    with memoradb.open() as db:
        db.memory.store("Herons eat fish.")
        db.memory.forget(db.memory.store(HIDDEN).id, "hide")
        for count in (12, 8, 2):
            for _ in range(count):
                sessions.talk(chance)
            report = import_source(db, folder)
            yield report.to_builtins(), state(db)
            if count == 8:
                db.memory.remove_source(report.sources[0])
    shutil.rmtree(folder)


@seeds(quick=1, soak=60)
def test_forks_runs_and_later_imports_are_stored_as_one_session_after_another(tmp_path, seeds):
    for seed in seeds:
        batched = list(imports(tmp_path / "sessions", seed))
        with pytest.MonkeyPatch.context() as patch:
            one_by_one(patch)
            assert batched == list(imports(tmp_path / "sessions", seed)), seed


@pytest.fixture
def db():
    with memoradb.open() as db:
        yield db


def said(db):
    return db.execute("MATCH (m:Memory) RETURN m.content AS text ORDER BY m.id").column("text")


@pytest.mark.parametrize(("size", "commits"), [(1_000, 2), (20, 4)])
def test_short_sessions_share_their_commits_although_they_share_stock_phrases(db, tmp_path, monkeypatch, size, commits):
    monkeypatch.setattr(importing, "BATCH_MEMORIES", size)
    sessions = Sessions(tmp_path / "sessions")
    for number in range(10):
        sessions.begin(f"Count pond {number}", "Shall I?", "yes", "Done.")
    before = db.storage.position
    assert import_source(db, sessions.folder).memories["added"] == 40
    assert len(list(db.storage.history.changes(before))) == commits


def test_a_scheduled_prompt_is_known_from_the_batch_unless_its_opposite_is_there_too(db, tmp_path):
    sessions = Sessions(tmp_path / "sessions")
    for prompt, reply in ((BAN, "OK"), (BAN, "Noted."), (BAN, "Noted."), (LIFTED, "Fine."), (BAN, "OK")):
        sessions.begin(prompt, reply)
    import_source(db, sessions.folder)
    assert said(db) == [BAN, "OK", "Noted.", LIFTED, "Fine.", BAN, "OK"]


def test_a_number_is_masked_if_an_earlier_session_of_the_batch_is_hidden_with_it(db, tmp_path):
    db.memory.forget(db.memory.store(HIDDEN).id, "hide")
    sessions = Sessions(tmp_path / "sessions")
    sessions.begin(f"{HIDDEN} Call 0161 496 0123.", "OK")
    sessions.begin("Ring 0161 496 0123", "Done.")
    import_source(db, sessions.folder)
    assert said(db)[-2] == "Ring [hidden]"


def ponds(folder):
    sessions = Sessions(folder)
    for number in range(4):
        sessions.begin(f"Count pond {number}", f"There are {number}.")
    return sessions.folder


def fail_at(patch, owner, name, is_due, error):
    function = getattr(owner, name)

    def failing(self, *arguments):
        if is_due(*arguments):
            raise error
        return function(self, *arguments)

    patch.setattr(owner, name, failing)


@pytest.mark.parametrize(("moment", "kept"), [("reading", 4), ("capture", 0), ("enlist", 8)])
def test_an_interrupted_import_is_finished_by_the_next(db, tmp_path, moment, kept):
    folder = ponds(tmp_path / "sessions")
    with pytest.MonkeyPatch.context() as patch:
        if moment == "reading":
            fail_at(patch, Import, "add_session", lambda name, *_: name.startswith("00000002"), KeyboardInterrupt)
        else:
            fail_at(patch, Memory, "run", lambda operation, _: operation.name == moment, KeyboardInterrupt)
        with pytest.raises(KeyboardInterrupt):
            import_source(db, folder)
    assert len(said(db)) == kept
    assert import_source(db, folder).memories["added"] == 8 - kept
    with memoradb.open() as whole:
        import_source(whole, folder)
        assert state(db) == state(whole)


def test_a_refused_session_keeps_no_other_out(db, tmp_path, monkeypatch):
    def is_refused(operation, given):
        return operation.name == "capture" and "pond 2" in json.dumps(given, default=str)

    fail_at(monkeypatch, Memory, "run", is_refused, ArgumentError("Not this one."))
    report = import_source(db, ponds(tmp_path / "sessions"))
    ((example,),) = (remark.examples for remark in report.failed.values())
    assert "00000002" in example and example.endswith(": Not this one.")
    assert (report.memories["added"], report.memories["known"], len(said(db))) == (6, 0, 6)
