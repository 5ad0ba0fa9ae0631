"""A server applies the rules of retention of its closed databases, in folders and in an object store."""

import asyncio
import shutil
import threading
from contextlib import contextmanager

import pytest

import memoradb
from memoradb.core.temporal.calendar import DAY_NS
from memoradb.server.tenants import databases, retention_job
from memoradb.server.tenants.due_times import DueTimes
from tests import campaigns
from tests.backup.sites import Store
from tests.bucket.served import serving
from tests.memory.retention.stores import Clock, opened, texts, turn
from tests.server.fleet.servers import Servers
from tests.server.several_databases import several
from tests.traces import traces
from tests.waiting import eventually

pytestmark = pytest.mark.usefixtures("manual_jobs")
MISO = {"My cat is called Miso", "I see."}


class Running:
    """A server whose reviews the test starts."""

    def __init__(self, served, clock):
        self.served = served
        self.clock = clock
        self.databases = served.server.endpoint.databases

    def on_loop(self, work):
        return asyncio.run_coroutine_threadsafe(work, self.databases._background[0].get_loop())

    def connect(self, name):
        return memoradb.connect(self.served.wire_url, database=name)

    def create(self, name, days=30):
        with self.connect(name) as db:
            db.execute("CREATE DATABASE $name", {"name": name})
            db.memory.add(turn("My cat is called Miso"))
            if days:
                db.memory.set_retention(days)
        self.close(name)

    def close(self, name):
        async def close():
            await self.databases.hand_over(name, 5)

        self.on_loop(close()).result()

    def texts(self, name):
        with self.connect(name) as db:
            found = texts(db)
        self.close(name)
        return found

    def metric(self, name):
        return self.databases.metrics()[f"databases_{name}"]

    def after(self, days):
        """Let some days pass, and return how many databases the next review opens."""
        self.clock.pass_days(days)
        before = self.metric("opened")
        self.on_loop(self.databases.retaining.review()).result()
        return self.metric("opened") - before


@pytest.fixture
def clock():
    return Clock()


@pytest.fixture
def in_folder(tmp_path, clock):
    @contextmanager
    def start(**options):
        with several(tmp_path, clock=clock, **options) as served:
            yield Running(served, clock)

    return start


@pytest.fixture(params=["folder", "store"])
def start(request, in_folder, tmp_path, clock):
    store = Store()

    @contextmanager
    def in_store(**options):
        with serving(store, tmp_path, clock=clock, **options) as served:
            yield Running(served, clock)

    return in_folder if request.param == "folder" else in_store


def test_deleted_text_leaves_the_files_of_a_closed_database_by_the_deadline(in_folder, tmp_path):
    with in_folder() as server:
        server.create("ada", 30)
        with server.connect("ada") as db:
            db.memory.store_all([{"content": f"Fact {number}", "pinned": True} for number in range(60)])
            db.memory.set_retention(history="8d")
            server.clock.pass_days(2)
            db.memory.add(turn("My dog is called Bello"), session="later")
        server.close("ada")
        assert server.after(28.5) == 1 and not traces(tmp_path, ["Miso"])
        assert server.after(2) == 1 and traces(tmp_path, ["Bello"])  # the store is rewritten at most once a week
        assert sum(server.after(0.5) for _ in range(16)) <= 4
        assert not traces(tmp_path, ["Bello"]) and server.after(300) == 0
        assert len(server.texts("ada")) == 60


def test_a_database_is_opened_only_when_something_is_due_also_after_a_restart(start):
    with start() as server:
        for name, days in (("month", 30), ("year", 365), ("plain", None)):
            server.create(name, days)
        assert server.after(29) == 0
    with start() as server:
        assert server.after(0.9) == 0
        assert server.after(0.2) == 1
        assert not server.databases.is_open("month")
        assert server.after(300) == 0
        assert [server.texts(name) for name in ("month", "year", "plain")] == [set(), MISO, MISO]


def test_memories_that_stay_do_not_open_a_database_again_and_again(in_folder):
    with in_folder() as server:
        server.create("ada")
        with server.connect("ada") as ada:
            ada.memory.pin(ada.memory.store("Ada takes 20 mg of warfarin daily").id)
            server.after(1)
            ada.memory.store("Ada now takes 5 mg of warfarin daily, no longer 20 mg")
        server.close("ada")
        assert [server.after(days) for days in (31, 1, 100)] == [1, 0, 0]
        assert len(server.texts("ada")) == 2


def test_logged_questions_of_a_closed_database_expire(in_folder, tmp_path):
    with in_folder(history="2d") as server:
        server.create("ada")
        server.served.request("POST", "/db/ada/api/v1/memory/recall", {"question": "oldword"})
        server.close("ada")

        def is_logged():
            return any(b"oldword" in path.read_bytes() for path in (tmp_path / "ada/questions").iterdir())

        assert server.after(1) == 0 and is_logged()
        assert server.after(1.1) == 1 and not is_logged()


@pytest.mark.parametrize("is_put_right", [False, True])
def test_a_server_does_not_vouch_for_a_jump_of_its_clock(is_put_right, in_folder, clock):
    with in_folder() as server:
        server.create("ada")
        server.after(10)
        clock.jump(365)
        assert server.after(0) == 1
        assert server.after(2) == 0
        if is_put_right:
            clock.jump(-365)
            server.after(2)
            assert server.texts("ada") == MISO
        assert server.after(17 if is_put_right else 1.1) == 1
        assert not server.texts("ada")


def test_time_in_which_no_server_ran_is_put_off_and_every_answer_says_so(start, clock):
    with start() as server:
        server.create("ada")
        server.after(5)
    clock.pass_days(100)
    with start() as server:
        with server.connect("ada") as ada:
            run, preview = ada.memory.apply_retention(), ada.memory.set_retention(dry_run=True)
        answer = server.served.request("POST", "/db/ada/api/v1/memory/applyRetention", {}).json()
        assert (run.deleted, run.put_off, preview.due, preview.put_off, answer["put_off"]) == (0, 2, 0, 2, 2)
        assert run.put_off_until.utc_ns() == preview.put_off_until.utc_ns() == clock.now_ns() + 3 * DAY_NS
        assert answer["put_off_until"].startswith("2027-04-19")
        server.close("ada")
        assert [server.after(days) for days in (2.9, 0.2)] == [0, 1]
        assert not server.texts("ada")


def test_a_rule_is_found_that_was_set_before_a_crash(start, monkeypatch):
    with monkeypatch.context() as patch, start() as server:
        server.create("ada", days=None)
        with server.connect("ada") as ada:
            ada.memory.set_retention(30)
        patch.setattr(DueTimes, "_write", lambda *_: None)  # the earlier record stays, as after a kill
    with start() as server:
        assert [server.after(days) for days in (1, 1, 29)] == [1, 0, 1]
        assert not server.texts("ada")


def test_a_rule_is_found_that_a_command_has_set_in_a_closed_database(in_folder, tmp_path, clock):
    with in_folder() as server:
        server.create("ada", days=None)
        assert server.after(40) == 0
        with opened(tmp_path / "ada", clock) as ada:
            ada.memory.set_retention(30)
        assert server.after(1) == 1
        assert not server.texts("ada")


def test_a_database_that_cannot_be_opened_is_reported_and_tried_again(in_folder, tmp_path, caplog):
    with in_folder() as server:
        for name in ("ada", "bo", "gone"):
            server.create(name)
        identity = tmp_path / "ada/memoradb.json"
        intact = identity.read_bytes()
        identity.write_bytes(b"damaged")
        shutil.rmtree(tmp_path / "gone")
        assert server.after(31) == 1
        assert (server.metric("retention_due"), server.metric("retention_failing")) == (1, 1)
        assert "Retention in the closed database ada is put off for an hour" in caplog.text
        identity.write_bytes(intact)
        assert [server.after(days) for days in (0.01, 0.04)] == [0, 1]
        assert (server.metric("retention_due"), server.metric("retention_failing")) == (0, 0)
        assert not server.texts("ada") and not server.texts("bo")


@campaigns.SAMPLED
def test_many_databases_that_are_due_together_displace_no_client(in_folder, tmp_path, clock, monkeypatch):
    names = [f"db{number}" for number in range(campaigns.count(sample=6, soak=1_000))]
    with opened(tmp_path / names[0], clock) as db:
        db.memory.set_retention(30, types="message")
        db.memory.add(turn("My cat is called Miso"))
        db.memory.store("Bo rows", type="fact")
    for name in names[1:]:
        shutil.copytree(tmp_path / names[0], tmp_path / name)
    with in_folder(open_max=1) as server:
        server.create("busy", days=None)
        seen = []

        def apply_rules(database, apply=retention_job._apply_rules):
            with server.connect("busy") as busy:
                assert texts(busy) == MISO
            seen.append((server.metric("open"), server.metric("retention_due")))
            apply(database)

        monkeypatch.setattr(retention_job, "_apply_rules", apply_rules)
        assert server.after(31) == len(names) + 1  # `busy` opens once
        assert seen == [(2, waiting) for waiting in range(len(names), 0, -1)]
        assert (server.metric("open"), server.metric("retention_due"), server.after(100)) == (1, 0, 0)
        assert all(server.texts(name) == {"Bo rows"} for name in names)


@pytest.mark.parametrize("statement", ["USE ada RETURN 1", "DROP DATABASE ada"])
def test_a_client_may_use_or_drop_a_database_during_its_run(statement, in_folder, monkeypatch, tmp_path):
    def apply_rules(database, apply=retention_job._apply_rules):
        with server.connect(None) as client:
            client.execute(statement)
        apply(database)

    with in_folder() as server:
        server.create("ada")
        monkeypatch.setattr(retention_job, "_apply_rules", apply_rules)
        assert server.after(31) == 1
        is_dropped = statement.startswith("DROP")
        assert server.databases.is_open("ada") != is_dropped
        assert (server.after(1), server.metric("retention_failing")) == (0, 0)
        assert not any(tmp_path.glob(".server/due/ada")) if is_dropped else not server.texts("ada")


def test_the_server_reviews_by_itself_and_may_stop_during_a_run(in_folder, clock, monkeypatch):
    has_begun, has_passed, review = threading.Event(), threading.Event(), retention_job.Retaining.review

    async def review_later(self):
        if has_passed.is_set():  # days that pass in the middle of a review would look like a jump of the clock
            await review(self)

    def wait_for_closing(database):
        has_begun.set()
        eventually(lambda: database.storage.supervisor.is_closing)

    monkeypatch.setattr(databases, "REVIEW_SECONDS", 0.01)
    monkeypatch.setattr(retention_job.Retaining, "review", review_later)
    with monkeypatch.context() as patch, in_folder() as server:
        patch.setattr(retention_job, "_apply_rules", wait_for_closing)
        server.create("ada")
        clock.pass_days(31)
        has_passed.set()
        eventually(has_begun.is_set)
    with in_folder() as server:
        eventually(lambda: server.metric("opened") and not server.metric("open"))
        assert not server.texts("ada")


def test_in_a_fleet_only_the_owner_applies_the_rules_and_its_heir_goes_on(tmp_path, clock):
    with Servers(tmp_path).start("a", "b", clock=clock) as fleet:
        a, b = (Running(fleet.served[name], clock) for name in "ab")
        names = {a: fleet.create("a"), b: fleet.create("b")}
        for (server, name), days in zip(names.items(), (30, 60), strict=True):
            with server.connect(name) as db:
                db.memory.add(turn("My cat is called Miso"))
                db.memory.set_retention(days)
            server.close(name)
        assert (b.after(31), a.after(0)) == (0, 1)
        assert a.after(29.9) == 0
        fleet.stop("b")
        eventually(lambda: a.databases.owns(names[b]))
        assert a.after(0) == 1
        fleet.on_loop("a", a.served.server._fleet._wake)  # by the clock, it has not read its users for weeks
        eventually(lambda: a.served.server.endpoint.authority.is_trusted)
        assert not any(map(a.texts, names.values()))


def test_a_preview_leaves_no_text_that_an_erasure_misses(start, tmp_path):
    with start() as server:
        server.create("ada")
        server.clock.pass_days(31)
        with server.connect("ada") as ada:
            assert any("Miso" in example.content for example in ada.memory.set_retention(dry_run=True).examples)
            ada.memory.erase(text="Miso")
            server.databases.endpoints()[0].core.database.storage.purger.run()
        assert not traces(tmp_path, ["Miso"])
