"""Users, roles, grants and tokens, as clients of a server see them."""

import asyncio
import json
from base64 import b64encode
from collections.abc import Iterator
from contextlib import nullcontext
from datetime import UTC, datetime
from functools import cache
from pathlib import Path
from unittest.mock import patch

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import (
    ArgumentError,
    AuthenticationError,
    ConfigurationError,
    DatabaseClosed,
    DeadlineExceeded,
    MemoraDBError,
    MemQLError,
)
from memoradb.memql.administration.catalogue import Token, User
from memoradb.memql.administration.secrets import password_hash
from memoradb.server.access import authority as module
from memoradb.server.access.authority import (
    FAILURES_MAX,
    FORGIVEN_NS,
    PAUSE_SECONDS,
    THROTTLED,
    Authority,
    Identity,
    Password,
    credential,
)
from memoradb.server.access.tokens import add_token
from memoradb.server.config import ServerConfig
from tests.server.served import LONG, Served, serve
from tests.server.ways_in import URLS, connect

PASSWORD = "correct: hörse"


# --- the authority alone


class Logins:
    """An authority with a manual clock. Comparing texts stands in for the hash, which takes a tenth of a second."""

    def __init__(self, database, monkeypatch):
        self.clock, self.checks = ManualClock(10**18), 0
        monkeypatch.setattr(database.query_engine, "clock", self.clock)
        monkeypatch.setattr(module, "is_password", self._is_password)
        self.authority = Authority(database, ServerConfig())

    def _is_password(self, _, password):
        self.checks += 1
        return password == PASSWORD

    async def attempt(self, password, address="here", user="ada"):
        try:
            return (await self.authority.login(Password(user, password), address)).name
        except AuthenticationError as error:
            return error.hint if error.code == THROTTLED else "wrong"

    def __call__(self, *arguments, **options):
        return asyncio.run(self.attempt(*arguments, **options))


hashed_once = cache(password_hash)


def create_user(database, name):
    """Hash the password once for all fixtures, since that takes longer than most of the tests."""
    with patch("memoradb.memql.administration.statements.password_hash", hashed_once):
        database.execute(f"CREATE USER {name} SET PASSWORD $p CHANGE NOT REQUIRED", {"p": PASSWORD})


@pytest.fixture
def users():
    with memoradb.open() as database:
        create_user(database, "ada")
        yield database


@pytest.fixture
def login(users, monkeypatch):
    return Logins(users, monkeypatch)


def test_the_pause_doubles_with_each_further_wrong_password_up_to_a_limit(login):
    assert [login("guess") for _ in range(FAILURES_MAX)] == ["wrong"] * FAILURES_MAX
    for factor in (1, 2, 4, 8, 16, 32, 64, 64):
        login.clock.advance(factor * PAUSE_SECONDS * 10**9 - 1)
        assert login(PASSWORD) == f"Wait {factor * PAUSE_SECONDS} seconds."
        login.clock.advance(1)
        assert login("guess") == "wrong"
    assert (login(PASSWORD, "elsewhere"), login("guess", user="bo")) == ("ada", "wrong")


@pytest.mark.parametrize(
    ("pause_ns", "between", "guesses"),
    [(FORGIVEN_NS - 1, None, 1), (FORGIVEN_NS, None, 5), (FORGIVEN_NS + 1, None, 5), (0, PASSWORD, 5)],
)
def test_wrong_passwords_are_forgiven_after_a_while_or_after_the_right_one(login, pause_ns, between, guesses):
    login.clock.advance(12_345)
    for _ in range(FAILURES_MAX - 1):
        login("guess")
    login.clock.advance(pause_ns)
    assert between is None or login(between) == "ada"
    assert [login("guess") for _ in range(FAILURES_MAX + 1)].count("wrong") == guesses


def test_a_right_password_is_hashed_once_and_a_wrong_one_each_time(login):
    assert [login(password) for password in (PASSWORD, PASSWORD, "guess", "guess")] == ["ada", "ada", "wrong", "wrong"]
    assert login.checks == 3


def test_only_so_many_passwords_wait_to_be_checked(login, monkeypatch):
    async def at_once():
        return await asyncio.gather(*(login.attempt(f"guess {number}", str(number)) for number in range(4)))

    monkeypatch.setattr(module, "CHECKS_MAX", 2)
    assert asyncio.run(at_once()) == ["wrong", "wrong", "Try again.", "Try again."]
    assert login(PASSWORD) == "ada"


def test_a_full_table_of_failures_forgets_the_address_that_has_been_quiet_longest(login, monkeypatch):
    monkeypatch.setattr(module, "REMEMBERED_MAX", 2)
    monkeypatch.setattr(module, "FAILURES_MAX", 2)
    for address in ("first", "second", "second", "first"):
        login("guess", address)
    assert login(PASSWORD, "first") == login(PASSWORD, "second") == f"Wait {PAUSE_SECONDS} seconds."
    login("guess", "third")
    assert (login(PASSWORD, "first"), login(PASSWORD, "second")) == (f"Wait {PAUSE_SECONDS} seconds.", "ada")


@pytest.mark.parametrize("late_ns", [-1, 0, 1])
def test_a_copy_of_the_catalogue_that_is_too_old_admits_nobody(users, login, late_ns):
    authority, secret = login.authority, users.execute("CREATE TOKEN laptop FOR ada").value()
    authority.trusted_until_ns = 1_000
    login.clock.advance(1_000 + late_ns)
    assert authority.identify(secret, accepts_stale=True).name == "ada"
    with nullcontext() if late_ns < 0 else pytest.raises(DatabaseClosed):
        authority.identify(secret)


@pytest.mark.parametrize("late_seconds", [-1, 0, 1])
def test_a_token_ends_at_the_moment_that_it_expires(login, late_seconds):
    expires = datetime.fromtimestamp(login.clock.now_ns() // 10**9 - late_seconds, UTC)
    vouched = Identity("ada", ":ada", token=Token("ada", "", expires=expires))
    with nullcontext() if late_seconds < 0 else pytest.raises(AuthenticationError, match="expired"):
        assert login.authority.identify(vouched) == vouched


def test_a_client_learns_whether_to_sign_in_again_or_to_get_a_token(users, login):
    signed = asyncio.run(login.authority.login(Password("ada", PASSWORD), "here"))
    assert login.authority.identify(signed) == signed
    users.execute("ALTER USER ada SET PASSWORD 'another one'")
    for secret, message in ((signed, "password has changed"), ("guess", "token is needed"), (None, "token is needed")):
        with pytest.raises(AuthenticationError, match=message):
            login.authority.identify(secret)


@pytest.mark.parametrize(
    ("config", "has_user", "is_required", "has_limits"),
    [
        (None, True, False, False),
        (ServerConfig(), False, False, False),
        (ServerConfig(), True, True, True),
        (ServerConfig(token="secret"), False, True, False),
    ],
)
def test_credentials_are_required_once_there_are_any_but_never_of_local_processes(
    config, has_user, is_required, has_limits
):
    with memoradb.open() as database:
        if has_user:
            database.execute("CREATE USER ada")
        authority = Authority(database, config)
        assert (authority.required, authority.has_limits) == (is_required, has_limits)
        assert (authority.is_slow(Password("ada", "")), authority.is_slow("eyJ.a.b")) == (is_required, False)
        database.execute("DROP USER ada IF EXISTS")
        assert authority.required == is_required


def test_the_home_database_is_the_tokens_first_or_else_the_users():
    user, limited, plain = User(home="hers"), Token("t", "", databases=("first", "second")), Token("t", "")
    homes = [Identity("ada", "", *held).home for held in ((user, limited), (user, plain), (user, None), (None, plain))]
    assert homes == ["first", "hers", "hers", None]


@pytest.mark.parametrize(
    ("header", "expected"),
    [
        ("BASIC YWRhOmE6Yg==", Password("ada", "a:b")),
        ("Bearer p\xe4", "p\xe4"),
        ("Bearer p\xc3\xa4", "p\xe4"),
        *((header, None) for header in ("", "Apikey abcd", "Digest abcd", "Apikey p\xe4", "Basic x", "Basic /w==")),
    ],
)
def test_only_a_bearer_token_and_a_basic_password_are_credentials(header, expected):
    assert credential(header) == expected


# --- through a server


@pytest.fixture
def team(tmp_path: Path) -> Iterator[Served]:
    with serve(bolt=True, path=tmp_path / "data", log_statements=True, log_file=str(tmp_path / "log")) as served:
        for name, role in (("root", "admin"), ("ada", "editor")):
            create_user(served.database, name)
            served.database.execute(f"GRANT ROLE {role} TO {name}")
        yield served


@pytest.fixture(params=URLS)
def url(team: Served, request: pytest.FixtureRequest) -> str:
    return getattr(team, request.param)


def signed_in(url: str, user: str, password: str = PASSWORD) -> memoradb.Database:
    return connect(url, user=user, password=password)


def status(served: Served, user: str, password: str) -> int:
    header = {"Authorization": f"Basic {b64encode(f'{user}:{password}'.encode()).decode()}"}
    return served.request("POST", "/query", {"query": "RETURN 1"}, header).status


def test_a_user_signs_in_and_signs_the_writes(team: Served, url: str) -> None:
    with signed_in(url, "ada") as ada:
        ada.execute("CREATE ()")
        assert ada.execute("SHOW CURRENT USER").column("roles") == [["editor", "PUBLIC"]]
    assert list(team.database.changes())[-1].principal == "ada"
    assert team.query("RETURN 1").status == 401
    for user, password in (("ada", "wrong"), ("nobody", PASSWORD), ("nobody", "")):
        with (
            pytest.raises(AuthenticationError, match="name or password is wrong"),
            signed_in(url, user, password) as db,
        ):
            db.execute("RETURN 1")


@pytest.mark.parametrize(
    "revocation",
    [
        "REVOKE ROLE editor FROM ada",
        "DROP USER ada",
        "ALTER USER ada SET STATUS SUSPENDED",
        "ALTER USER ada SET PASSWORD 'another one'",
        "DENY WRITE ON GRAPH * TO PUBLIC",
    ],
)
def test_a_revoked_right_ends_with_the_next_request(team: Served, url: str, revocation: str) -> None:
    with signed_in(url, "ada") as ada, signed_in(url, "root") as root:
        transaction = ada.begin()
        transaction.execute("CREATE ()")
        root.execute(revocation)
        with pytest.raises(MemoraDBError):
            transaction.commit()
        with pytest.raises((AuthenticationError, MemQLError)):
            ada.execute("CREATE ()")
        assert root.execute("MATCH (n) RETURN count(n)").value() == 0


def test_only_an_administrator_administers(url: str) -> None:
    with signed_in(url, "ada") as ada:
        for statement in (
            "GRANT ROLE admin TO ada",
            "USE system SHOW USERS",
            "CREATE TOKEN t FOR root",
            "CALL db.checkpoint()",
            """CALL access.change('grant_role', '{"roles": ["admin"], "users": ["ada"]}')""",
        ):
            with pytest.raises(MemQLError, match="Only an administrator"):
                ada.execute(statement)
        with pytest.raises(MemQLError, match="Only an architect"):
            ada.execute("CREATE INDEX FOR (n:N) ON (n.x)")


def test_roles_and_tokens_are_limited_to_their_spaces(team: Served, url: str, tmp_path: Path) -> None:
    for statement in (
        "UNWIND ['ada', 'bo', 'apollo', 'news', 'board'] AS space CREATE ({space: space})",
        "REVOKE ROLE editor FROM ada",
        "CREATE ROLE apollo",
        "GRANT ROLE apollo TO ada",
        "GRANT ACCESS ON DATABASE team TO apollo",
        "GRANT MATCH {*} ON GRAPH team FOR (n) WHERE n.space IN ['apollo', 'ada', 'news', 'board'] TO apollo",
        "GRANT WRITE ON GRAPH team FOR (n) WHERE n.space IN ['apollo', 'ada'] TO apollo",
        "DENY MATCH {*} ON GRAPH * FOR (n) WHERE n.space = 'board' TO PUBLIC",
    ):
        team.database.execute(statement)
    seen = "MATCH (n) RETURN DISTINCT n.space AS space ORDER BY space"
    with signed_in(url, "ada") as ada:
        assert ada.execute(seen).column("space") == ["ada", "apollo", "news"]
        assert ada.execute("CREATE (n) RETURN n.space").value() == "ada"
        with pytest.raises(MemoraDBError, match="space"):
            ada.execute("CREATE ({space: 'news'})")
        hers = ada.execute("CREATE TOKEN work SPACES ['apollo', 'bo']").value()
    other = add_token(str(tmp_path / "data"), "bot", spaces=("bo",), read_spaces=("news",))
    for token, spaces in ((hers, ["apollo"]), (other, ["bo", "news"])):
        with connect(url, token=token) as client:
            assert client.execute(seen).column("space") == spaces


def test_erasing_needs_its_own_privilege(team: Served, url: str) -> None:
    erase = "CREATE (n) WITH n CALL db.erase(n) YIELD nodes RETURN nodes"
    with signed_in(url, "ada") as ada:
        with pytest.raises(MemoraDBError, match="privilege ERASE"):
            ada.execute(erase)
        team.database.execute("GRANT ERASE ON GRAPH * TO PUBLIC")
        assert ada.execute(erase).value() == 1
        assert ada.execute("CALL db.erasures() YIELD principal").value() == "ada"


def test_a_new_password_must_be_changed_first(team: Served, url: str) -> None:
    team.database.execute("ALTER USER ada SET PASSWORD 'provisional'")
    with signed_in(url, "ada", "provisional") as ada:
        with pytest.raises(AuthenticationError, match="Change your password"):
            ada.execute("RETURN 1")
        with pytest.raises(AuthenticationError, match="wrong"):
            ada.execute("ALTER CURRENT USER SET PASSWORD FROM 'a guess' TO 'my very own'")
        ada.execute("ALTER CURRENT USER SET PASSWORD FROM 'provisional' TO 'my very own'")
    assert [status(team, "ada", password) for password in ("provisional", "my very own")] == [401, 200]


def test_a_token_narrows_its_user_and_cannot_make_another(team: Served, url: str) -> None:
    with signed_in(url, "ada") as ada:
        secret = ada.execute("CREATE TOKEN laptop READ ONLY EXPIRES '90d'").value()
        assert ada.execute("SHOW TOKENS").column("token") == ["laptop"]
        with connect(url, token=secret) as laptop:
            laptop.execute("RETURN 1")
            for statement in ("CREATE ()", "CREATE TOKEN wider"):
                with pytest.raises(MemQLError, match="may only read"):
                    laptop.execute(statement)
            ada.execute("DROP TOKEN laptop")
            with pytest.raises(AuthenticationError):
                laptop.execute("RETURN 1")


def test_tokens_expire_and_one_may_be_limited_to_the_metrics(team: Served, url: str, tmp_path: Path) -> None:
    old = add_token(str(tmp_path / "data"), "old", expires=datetime(2020, 1, 1, tzinfo=UTC))
    with pytest.raises(AuthenticationError, match="expired on 2020-01-01"):
        memoradb.connect(team.wire_url, token=old)
    with pytest.raises(AuthenticationError, match="expired on 2020-01-01"), connect(url, token=old) as client:
        client.execute("RETURN 1")
    secret = add_token(str(tmp_path / "data"), "monitor", metrics_only=True)
    header = {"Authorization": f"Bearer {secret}"}
    paths = ("/metrics", "/api/v1/schema", "/api/v1/changes", "/api/v1/nodes/0")
    assert [team.request("GET", path, None, header).status for path in paths] == [200, 403, 403, 403]
    with connect(url, token=secret) as monitor:
        for statement in ("RETURN 1", "SHOW USERS"):
            with pytest.raises(MemoraDBError, match="may only read"):
                monitor.execute(statement)


def test_wrong_passwords_make_even_the_right_one_wait(team: Served, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(team.server.endpoint.authority, "_clock", clock := ManualClock())
    assert status(team, "ada", PASSWORD) == 200
    assert {status(team, "ada", "wrong") for _ in range(FAILURES_MAX)} == {401}
    assert [status(team, user, PASSWORD) for user in ("ada", "root")] == [429, 200]
    clock.advance(PAUSE_SECONDS * 10**9)
    assert status(team, "ada", PASSWORD) == 200


def test_every_protocol_keeps_the_servers_time_limit_and_is_counted_and_logged(tmp_path: Path) -> None:
    with serve(
        bolt=True, token="secret", query_timeout_ms=500, log_statements=True, log_file=str(tmp_path / "log")
    ) as served:
        for name in URLS:
            with connect(getattr(served, name), token="secret") as client:
                client.execute("UNWIND [1, 2] AS n RETURN n")
                with pytest.raises(DeadlineExceeded):
                    client.execute(LONG, timeout_ms=3_600_000)
        assert served.server.core.served.by_protocol == {"http": 2, "wire": 2, "bolt": 2}
    entries = [json.loads(line) for line in (tmp_path / "log").read_text().splitlines()]
    assert [entry["protocol"] for entry in entries[::2]] == ["http", "wire", "bolt"]
    alike = [(one["client"], one["statement"], one["rows"], one["error"] and one["error"]["code"]) for one in entries]
    assert alike == alike[:2] * 3


def test_guesses_count_while_they_wait_and_equal_passwords_count_once(team: Served) -> None:
    async def outcomes(passwords: list[str]) -> list[object]:
        logins = (authority.login(Password("ada", password), "there") for password in passwords)
        return [getattr(found, "code", None) for found in await asyncio.gather(*logins, return_exceptions=True)]

    async def sign_in() -> None:
        assert await outcomes([PASSWORD] * 20) == [None] * 20
        assert (await outcomes([*map(str, range(FAILURES_MAX)), PASSWORD]))[-1] == THROTTLED

    authority = Authority(team.database, team.config)
    asyncio.run(sign_in())


def test_the_last_administrator_is_removed_only_on_the_servers_machine(team: Served) -> None:
    with signed_in(team.wire_url, "root") as root:
        for statement in ("DROP USER root", "REVOKE ROLE admin FROM root", "ALTER USER root SET STATUS SUSPENDED"):
            with pytest.raises(ArgumentError, match="no user who is an administrator"):
                root.execute(statement)
    team.database.execute("DROP USER root")
    team.database.execute("GRANT ROLE admin TO ada")
    with signed_in(team.wire_url, "ada") as ada:
        assert ada.execute("SHOW USERS").column("user") == ["ada"]


def test_a_client_of_an_open_server_cannot_lock_itself_out(served: Served) -> None:
    with memoradb.connect(served.wire_url) as client, pytest.raises(ConfigurationError, match="lock this client out"):
        client.execute("CREATE USER ada")


def test_no_secret_reaches_a_file_and_no_entry_the_feed(team: Served, url: str, tmp_path: Path) -> None:
    with signed_in(url, "root") as root, signed_in(team.http_url, "root") as follower:
        root.execute("CREATE USER zebedee SET PASSWORD 'hunter2hunter2'")
        secret = root.execute("CREATE TOKEN phone FOR zebedee").value()
        for mistyped in ("CRATE USER b SET PASSWORD 'hunter2hunter2'", "CREATE USER b PASSWORD 'hunter2hunter2'"):
            with pytest.raises(MemQLError):
                root.execute(mistyped)
        assert "zebedee" not in json.dumps(list(follower.changes())) + str(list(root.execute("CALL db.changes(0)")))
    team.server.endpoint.log.close(None)
    assert "CREATE USER zebedee SET PASSWORD ******" in (tmp_path / "log").read_text()
    written = b"".join(file.read_bytes() for file in tmp_path.rglob("*") if file.is_file())
    assert b"hunter2" not in written
    assert secret.encode() not in written


@pytest.mark.parametrize("limit", ["", "SPACES ['bo', 'team']"])
def test_a_revoked_home_is_not_replaced_by_a_shared_space(team: Served, limit: str) -> None:
    execute = team.database.execute
    execute("CREATE USER bo")
    execute("GRANT ACCESS ON DATABASE * TO PUBLIC")
    for space in ("bo", "team"):
        execute(f"CREATE ROLE {space}")
        execute(f"GRANT ROLE {space} TO bo")
        for privilege in ("MATCH {*}", "WRITE"):
            execute(f"GRANT {privilege} ON GRAPH * FOR (n) WHERE n.space = '{space}' TO {space}")
    with memoradb.connect(team.wire_url, token=execute(f"CREATE TOKEN laptop FOR bo {limit}").value()) as bo:
        bo.memory.store("Bo sees a doctor")
        execute("REVOKE ROLE bo FROM bo")
        for write in (lambda: bo.memory.store("Bo has a cold"), lambda: bo.execute("CREATE ()")):
            with pytest.raises(MemQLError, match=r"may not write in the space .bo."):
                write()
        bo.memory.store("Bo is away", space="team")
        with pytest.raises(MemQLError, match="Sign in with your password"):
            bo.execute("SHOW TOKENS")
    assert execute("MATCH (m:Memory) RETURN m.space ORDER BY m.space").column("m.space") == ["bo", "team"]
