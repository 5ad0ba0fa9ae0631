"""The last release never misreads what today's code has stored: it refuses it clearly, or gives the same answers."""

import inspect
import json
import re
import shutil
from functools import partial

import pytest

import memoradb
from memoradb.backup.repository import Repository
from memoradb.bucket.places import store_at
from memoradb.core.errors import ConfigurationError
from memoradb.core.version import reads_latest_format
from memoradb.database import open_here
from memoradb.memory import schema
from memoradb.storage.engine import Engine
from memoradb.storage.opening.directory import FORMAT, HELD_BACK_FORMAT
from tests.memory.retention.stores import Clock, turn
from tests.released import features
from tests.released.features import FEATURES, HELPERS, PASSWORD, export_with_password, import_file, texts, write_chat
from tests.released.running import LAST_RELEASE, release_process

pytestmark = [pytest.mark.gate, pytest.mark.usefixtures("manual_jobs")]

NEWER_DIRECTORY = f"has format {FORMAT}; this version of MemoraDB reads {HELD_BACK_FORMAT}"
NEWER_BACKUP = "was written by a newer version of MemoraDB"
AFTERWARDS = (
    "import_file(db, f'{folder}/later.json')",
    "db.memory.erase(text='numbat').total",
    "import_file(db, f'{folder}/later.json')",
    "texts(db)",
)
"""An import and an erasure, after which the questions are asked again."""


def refusal(expression):
    try:
        eval(expression)
    except memoradb.MemoraDBError as error:
        return str(error)


def answers(path, folder, questions):
    with memoradb.open(path, create=False) as db:
        return [eval(question, {**globals(), "db": db, "folder": folder}) for question in questions]


@pytest.fixture(scope="module")
def old(tmp_path_factory):
    """One process of the last release, with the helpers."""
    with release_process(LAST_RELEASE, tmp_path_factory.mktemp("release")) as evaluate:
        for function in (*HELPERS, refusal, answers):
            evaluate(f"exec({inspect.getsource(function)!r}, globals())")
        yield evaluate


def opened(path, is_held_back, clock=None, history="all"):
    opener = partial(Engine.open, may_rise=lambda: not is_held_back)
    return open_here(str(path), opener=opener, clock=clock, durability="relaxed", history=history)


def write_sample(name, folder, is_held_back):
    """Write a store and its backup. Return the names of its properties and notes."""
    clock = Clock(day=-400)
    with opened(folder / "db", is_held_back, clock, FEATURES[name].history) as db:
        if is_held_back and FEATURES[name].is_refused:
            with pytest.raises(ConfigurationError, match="needs the latest format"):
                FEATURES[name].write(db, clock, folder)
        else:
            FEATURES[name].write(db, clock, folder)
        db.backup(memoradb.Backup(folder / "backup"))
        view = db.storage.snapshot()
        return {*view.property_keys(), *view.notes}


def format_of(path):
    return json.loads((path / "memoradb.json").read_bytes())["format"]


def test_the_held_back_format_is_that_of_the_last_release(old):
    assert old("__import__('memoradb.storage.opening.directory').storage.opening.directory.FORMAT") == HELD_BACK_FORMAT
    assert reads_latest_format(old("memoradb.__version__")) == (FORMAT == HELD_BACK_FORMAT)


def test_each_new_property_of_the_schema_has_a_sample(old):
    released = old("__import__('memoradb.memory.schema').memory.schema.__doc__")
    new = set(re.findall(r"^``(\w+)``", schema.__doc__, re.MULTILINE)) - set(re.findall(r"``(\w+)``", released))
    assert new <= {name for one in FEATURES.values() for name in one.stores}, f"Add them to {features.__file__}."


@pytest.mark.parametrize("name", FEATURES)
def test_a_store_that_has_risen_is_refused_and_so_is_its_backup(name, old, tmp_path):
    stored = write_sample(name, tmp_path, is_held_back=False)
    for wanted in FEATURES[name].stores:
        assert any(found.startswith(wanted) for found in stored), f"The sample has no `{wanted}`."
    store, backup, restored = (str(tmp_path / name) for name in ("db", "backup", "restored"))
    assert NEWER_DIRECTORY in old(f"refusal({f'memoradb.open({store!r})'!r})")
    assert NEWER_BACKUP in old(f"refusal({f'memoradb.Backup({backup!r}).restore({restored!r})'!r})")


@pytest.mark.parametrize("name", FEATURES)
def test_a_store_that_is_held_back_gives_the_same_answers_and_so_does_its_backup(name, old, tmp_path):
    write_sample(name, tmp_path, is_held_back=True)
    write_chat(tmp_path / "later.json", "My locker is numbat", "Noted", "Do oaks float?", "They do")
    questions = [*FEATURES[name].questions, *AFTERWARDS, *FEATURES[name].questions]
    shutil.copytree(tmp_path / "db", tmp_path / "copy")

    def todays_answers(store, questions):
        with opened(tmp_path / store, is_held_back=True) as db:
            return [eval(question, {**vars(features), "db": db, "folder": tmp_path}) for question in questions]

    expected = todays_answers("copy", questions)
    old(f"memoradb.Backup({str(tmp_path / 'backup')!r}).restore({str(tmp_path / 'restored')!r}).position")
    for store in ("restored", "db"):
        assert old(f"answers({str(tmp_path / store)!r}, {str(tmp_path)!r}, {questions!r})") == expected
    if unread := FEATURES[name].unread:
        assert all(kept := todays_answers("db", unread)) and kept == todays_answers("copy", unread)


def test_a_backup_follows_the_format_of_its_store_and_never_goes_back(old, tmp_path):
    backup = memoradb.Backup(tmp_path / "backup")
    for step, (is_held_back, expected) in enumerate([(True, HELD_BACK_FORMAT), (False, FORMAT), (True, FORMAT)]):
        with opened(tmp_path / "db", is_held_back) as db:
            assert db.storage.has_latest_format() == (expected == FORMAT)
            db.execute("CREATE ()")
            db.backup(backup)
        backup.restore(tmp_path / f"restored-{step}")
        assert Repository.open(store_at(str(tmp_path / "backup"))).storage_format == expected
        assert format_of(tmp_path / "db") == format_of(tmp_path / f"restored-{step}") == expected


def test_what_the_last_release_understands_is_allowed_while_the_format_is_held_back(tmp_path):
    with opened(tmp_path / "db", is_held_back=True) as db:
        added = db.memory.add(turn("The ferry leaves at nine."), session="chat", project="shop")
        assert "stay out of repositories" in db.memory.move(added.ids, everywhere=True).note
        db.memory.set_retention(30)
        assert db.memory.erase(text="ferry").total
        db.execute("CREATE USER bo SET PASSWORD 'a long password'")
    assert format_of(tmp_path / "db") == HELD_BACK_FORMAT


def test_a_machine_that_would_give_away_a_withheld_password_is_told_to_upgrade(old, tmp_path, monkeypatch):
    monkeypatch.setenv("MEMORADB_SYNC", "manual")
    target, store = str(tmp_path / "target"), str(tmp_path / "old")
    with memoradb.open(tmp_path / "new") as new, opened(tmp_path / "held", is_held_back=True) as held:
        new.memory.store("Ada likes tea")
        new.sync.init(target)
        held.sync.join(target)
        old(f"globals().update(machine=memoradb.open({store!r})), machine.sync.join({target!r})")
        import_file(new, export_with_password(tmp_path))
        new.sync.run()
        assert "Upgrade MemoraDB on this machine" in old("refusal('machine.sync.run()')")
        with pytest.raises(ConfigurationError, match="needs the latest format"):
            held.sync.run()
        assert old("texts(machine)") == texts(held) == ["Ada likes tea"]
        old("machine.close()")
    for name in ("old", "held"):
        with memoradb.open(tmp_path / name) as upgraded:
            upgraded.sync.run()
            assert any(PASSWORD in text for text in texts(upgraded))
            assert PASSWORD not in upgraded.memory.context("On which floor is the printer?").text


def store_under_rules(path, rules, now_ns):
    """Fill a store over 100 days, and give it some rules."""
    from memoradb.core.clock import ManualClock

    day_ns = 86_400 * 10**9
    clock = ManualClock(now_ns - 100 * day_ns)
    with memoradb.open(path, clock=clock, durability="relaxed") as db:
        for number in range(10):
            space, importance = (None, "bo")[number % 2], ("low", "medium", "high")[number % 3]
            type = ("fact", "decision", "preference", "intention")[number % 4]
            db.memory.store(f"Parcel {number} goes to gate {number}", type=type, importance=importance, space=space)
            db.memory.store(f"Lamp {number} was bought", at="2019-06-01", pinned=number == 2, project="shop")
            said = [{"role": "user", "content": f"Is bus {number} late?"}, {"role": "assistant", "content": "Yes"}]
            db.memory.add(said, session=f"chat {number}", space=space)
            clock.advance(10 * day_ns)
        for rule in rules:
            db.memory.set_retention(**rule)


def left_by_rules(path, now_ns):
    from memoradb.core.clock import ManualClock

    clock = ManualClock(now_ns)
    with memoradb.open(path, clock=clock, durability="relaxed") as db:
        clock.advance(5 * 86_400 * 10**9)
        db.memory.apply_retention()
        return db.execute("MATCH (m:Memory) RETURN m.id AS id").column("id")


@pytest.mark.parametrize(
    "rules",
    [
        [{"days": 30}],
        [{"days": 30, "types": ["message"]}, {"days": 60, "importance_below": "high"}],
        [{"days": 20}, {"days": 80, "space": "bo"}, {"days": 50, "types": ["decision"]}],
    ],
    ids=["one for all", "by type and importance", "with exceptions"],
)
def test_the_rules_of_the_last_release_delete_no_more_than_they_did(rules, old, tmp_path):
    now_ns = Clock().now_ns()
    for function in (store_under_rules, left_by_rules):
        old(f"exec({inspect.getsource(function)!r}, globals())")
    old(f"store_under_rules({str(tmp_path / 'old')!r}, {rules!r}, {now_ns})")
    shutil.copytree(tmp_path / "old", tmp_path / "new")
    left_then = set(old(f"left_by_rules({str(tmp_path / 'old')!r}, {now_ns})"))
    left_now = set(left_by_rules(tmp_path / "new", now_ns))
    assert left_then <= left_now and len(left_now) < 40
