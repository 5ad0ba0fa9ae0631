"""Quotas of databases and users, through every protocol."""

import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from http.client import HTTPConnection

import neo4j
import pytest

import memoradb
from memoradb.core import errors
from memoradb.core.clock import ManualClock
from memoradb.core.temporal.calendar import SECOND_NS
from tests.cli.command import memoradb as cli
from tests.server import ways_in
from tests.server.served import LONG
from tests.server.several_databases import owner, several
from tests.server.ways_in import every
from tests.waiting import eventually

NOTE = "CREATE (:Note {text: $text})"


def running(served, name):
    return served.server.endpoint.databases._open[name].endpoint.core.running


@every
def test_requests_past_the_rate_are_refused_and_the_neighbour_goes_on(tmp_path, url):
    clock = ManualClock()
    with (
        several(tmp_path, "ada", "bo", clock=clock) as served,
        ways_in.connect(getattr(served, url), database="ada") as ada,
    ):
        ada.execute("ALTER DATABASE * SET QUOTA REQUESTS 3")
        assert [owner(ada) for _ in range(3)] == ["ada"] * 3
        with pytest.raises(errors.QuotaExceeded, match="`ada` has reached its QUOTA REQUESTS of 3 a second"):
            ada.execute("CREATE (:Refused)")
        assert owner(ada, "USE bo") == "bo"
        clock.advance(SECOND_NS // 3)
        assert ada.execute("MATCH (n:Refused) RETURN count(n)").value() == 0
        with pytest.raises(errors.QuotaExceeded):
            owner(ada)
        ada.execute("ALTER DATABASE * REMOVE QUOTA")
        assert owner(ada) == "ada"


def test_drivers_and_http_clients_are_told_to_try_again(tmp_path):
    with (
        several(tmp_path, "ada", clock=ManualClock()) as served,
        neo4j.GraphDatabase.driver(served.bolt_url) as driver,
        driver.session(database="ada") as session,
        closing(HTTPConnection(served.http_url.removeprefix("http://"))) as http,
    ):
        session.run("ALTER DATABASE ada SET QUOTA REQUESTS 1").consume()
        session.run("RETURN 1").consume()
        with pytest.raises(neo4j.exceptions.TransientError) as refused:
            session.run("RETURN 1").consume()
        assert refused.value.is_retryable()
        http.request("POST", "/db/ada/query", b'{"query": "RETURN 1"}')
        response = http.getresponse()
        assert (response.status, response.headers["Retry-After"]) == (429, "1")


def test_a_users_statements_count_in_all_databases_until_they_end(tmp_path):
    with several(tmp_path, "ada", "bo", token="t") as served, memoradb.connect(served.wire_url, token="t") as admin:
        admin.execute("CREATE USER cy")
        admin.execute("GRANT ROLE reader TO cy")
        admin.execute("ALTER USER cy SET QUOTA STATEMENTS 1")
        token = admin.execute("CREATE TOKEN app FOR cy").value()
        with (
            memoradb.connect(served.http_url, token=token) as cy,
            memoradb.connect(served.wire_url, token=token) as busy,
            ThreadPoolExecutor(1) as pool,
        ):
            endless = pool.submit(busy.execute, f"USE ada {LONG}")
            eventually(lambda: running(served, "ada"))
            with pytest.raises(errors.QuotaExceeded, match="user `cy` has reached its QUOTA STATEMENTS of 1"):
                owner(cy, "USE bo")
            assert owner(admin, "USE ada") == "ada"
            admin.execute("DROP DATABASE ada")
            assert endless.exception()
            assert owner(cy, "USE bo") == "bo"
            with pytest.raises(errors.MemQLError):
                cy.execute("ALTER USER cy REMOVE QUOTA")


def test_a_database_over_its_size_is_read_exported_forgotten_from_and_erased_from(tmp_path):
    with several(tmp_path, "ada", "bo") as served, memoradb.connect(served.http_url, database="ada") as ada:
        tea, long = ada.memory.store("Ada likes tea.", key="drink"), ada.memory.store("An essay. " * 2_000)
        ada.memory.update(long.id, "A story. " * 2_000)
        ada.execute("ALTER DATABASE ada SET QUOTA SIZE '10kB'")
        with pytest.raises(errors.LimitError, match="QUOTA SIZE of 10,000 bytes") as refused:
            ada.memory.store("Ada likes cake.")
        assert not refused.value.retryable
        ada.execute(f"USE bo {NOTE}", {"text": "x" * 20_000})
        assert [hit.id for hit in ada.memory.recall("tea")] == [tea.id]
        cli("memory", "export", str(tmp_path / "export.jsonl"), "--url", f"{served.http_url}/db/ada")
        assert "Ada likes tea." in (tmp_path / "export.jsonl").read_text("utf-8")
        for mode in ("archive", "retract", "hide"):
            ada.memory.forget([tea.id, long.id], mode)
        with pytest.raises(errors.LimitError, match=r"It has \d\d,\d{3}"):
            ada.execute("MATCH (m:Memory) SET m.status = $text", {"text": "x" * 100})
        ada.memory.erase(tea.id)
        ada.memory.erase(long.id)
        ada.memory.store("Ada likes cake.")


@pytest.mark.parametrize("mode", ["hide", "retract"])
def test_forgetting_is_never_refused_and_lets_no_other_write_through(tmp_path, mode):
    said = "Ada lives at 12 Elmwood Street in Leeds"
    with several(tmp_path, "ada") as served, memoradb.connect(served.http_url, database="ada") as ada:
        fact = ada.memory.store(said, subject="Ada", predicate="lives at", object="12 Elmwood Street").id
        ada.memory.add([{"role": "user", "content": f"Note {n}. {said}"} for n in range(3)], session="talk")
        ada.execute("ALTER DATABASE ada SET QUOTA SIZE 100")
        forget, write = "CALL memory.forget($id, $mode) YIELD id", "CREATE (:Note)"
        for statement in (f"{forget} {write}", f"{write} WITH 1 AS one {forget} RETURN id"):
            with pytest.raises(errors.LimitError):
                ada.execute(statement, {"id": fact, "mode": mode})
        (forgotten,) = ada.memory.forget(fact, mode)
        assert (forgotten.repeats or ada.memory.repeats(forgotten.transaction).count) == 3


@every
def test_a_users_size_bounds_each_space_that_it_writes(tmp_path, url):
    with several(tmp_path, "ada", token="t") as served, memoradb.connect(served.wire_url, token="t") as admin:
        admin.execute("CREATE USER bot")
        admin.execute("GRANT ROLE editor TO bot")
        admin.execute("ALTER USER * SET QUOTA SIZE $size", {"size": 1_000})
        token = admin.execute("CREATE TOKEN app FOR bot").value()
        note, text = "CREATE (:Note {space: $space, text: $text})", {"text": "x" * 600}
        with ways_in.connect(getattr(served, url), token=token, database="ada") as bot:
            bot.execute(note, text | {"space": "cy"})
            bot.execute(note, text | {"space": "di"})
            transaction = bot.begin()
            transaction.execute(note, text | {"space": "cy"})
            with pytest.raises(errors.LimitError, match="the space `cy`"):
                transaction.commit()
            with pytest.raises(errors.LimitError, match="the space `cy`"):
                bot.execute("MATCH (n {space: 'di'}) SET n.space = 'cy'")
        admin.execute(f"USE ada {note}", text | {"space": "cy"})


@pytest.mark.parametrize("has_quota", [False, True])
def test_a_tenant_that_sends_all_it_can_leaves_its_neighbour_in_time(tmp_path, has_quota):
    done = threading.Event()

    def send(text):
        with memoradb.connect(served.wire_url, database="ada") as ada:
            while not done.is_set():
                with suppress(errors.QuotaExceeded, errors.DeadlineExceeded):
                    ada.execute(text, timeout_ms=500)

    with several(tmp_path, "ada", "bo") as served, memoradb.connect(served.wire_url, database="bo") as bo:
        if has_quota:
            bo.execute("ALTER DATABASE ada SET QUOTA REQUESTS 50 STATEMENTS 2")
        with ThreadPoolExecutor(24) as pool:
            senders = pool.map(send, [LONG, "RETURN 1", "CREATE ()"] * 8)
            try:
                eventually(lambda: running(served, "ada"))
                for count in range(1, 21):
                    bo.execute(NOTE, {"text": "x"})
                    assert bo.execute("MATCH (n:Note) RETURN count(n)").value() == count
            finally:
                done.set()
            list(senders)


def test_quotas_are_listed_with_the_limits_that_they_inherit():
    with memoradb.open() as db:
        db.execute("ALTER DATABASE * SET QUOTA SIZE '1MB' REQUESTS 100")
        db.execute("ALTER DATABASE `a.b` SET QUOTA REQUESTS 5")
        db.execute("ALTER DATABASE `a.b` SET QUOTA STATEMENTS 2")
        db.execute("CREATE USER cy")
        db.execute("ALTER USER cy SET QUOTA REQUESTS 1")
        db.execute("DROP USER cy")
        assert db.execute("SHOW QUOTAS").rows == [("database", "*", 10**6, 100, None), ("database", "a.b", 10**6, 5, 2)]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("ALTER DATABASE a SET QUOTA", "needs a limit"),
        ("ALTER DATABASE a SET QUOTA SIZE 'much'", "a size such as"),
        ("ALTER DATABASE a SET QUOTA SIZE '999999999999TB'", "a size such as"),
        ("ALTER DATABASE a SET QUOTA REQUESTS 0", "above 0"),
        ("ALTER DATABASE a SET QUOTA STATEMENTS '1kB'", "above 0"),
        ("ALTER USER nobody SET QUOTA REQUESTS 1", "no user named"),
        ("ALTER DATABASE a REMOVE QUOTA", "no quota of its own"),
    ],
)
def test_a_wrong_quota_is_explained(text, message):
    with memoradb.open() as db, pytest.raises(errors.ArgumentError, match=message):
        db.execute(text)
