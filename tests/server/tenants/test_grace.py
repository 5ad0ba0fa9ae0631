"""Days of grace for dropped databases, in a folder and in a store."""

from itertools import count

import pytest

import memoradb
from memoradb.core import errors
from memoradb.core.clock import ManualClock
from tests.backup.erased import MARKER
from tests.backup.sites import Store
from tests.bucket.buckets import Servers, holds
from tests.bucket.served import serving
from tests.server.fleet.servers import Servers as Fleet
from tests.server.several_databases import several
from tests.waiting import eventually

DAY_NS = 86_400 * 10**9
TEXT = "MATCH (n:N) RETURN n.text"


@pytest.fixture(params=["folder", "store", "encrypted store"])
def site(request, tmp_path):
    """Yield a client of a server with the database `ada`, the server's databases, and a test for ada's text."""

    def has_text():
        files = [path.read_bytes() for path in tmp_path.rglob("*") if path.is_file() and "lock" not in path.name]
        return holds([*files, *store.objects.values()]) or bool(store.list("grace"))

    store, key = Store(), b"secret" if "encrypted" in request.param else None
    with (
        several(tmp_path) if request.param == "folder" else serving(store, tmp_path, key) as served,
        memoradb.connect(served.wire_url) as admin,
    ):
        databases = served.server.endpoint.databases
        assert databases.grace.days == 0
        databases.grace.days = 7
        admin.execute("CREATE DATABASE ada")
        admin.execute("USE ada CREATE (:N {text: $text})", {"text": MARKER})
        yield admin, databases, has_text


def test_a_database_comes_back_with_its_history_even_if_its_name_was_used_again(site):
    admin, databases, has_text = site
    admin.execute("USE ada MATCH (n:N) SET n.text = 'later'")
    admin.execute("CREATE OR REPLACE DATABASE ada")
    (old,) = admin.execute("SHOW DROPPED DATABASES").column("id")
    assert databases.metrics().items() >= {"databases_dropped": 1, "databases_in_grace": 1}.items()
    assert not admin.execute(f"USE ada {TEXT}").to_dicts()
    assert old in admin.execute("USE ada CALL db.copies()").column("name")
    with pytest.raises(errors.ConfigurationError, match="exists"):
        admin.execute("CREATE DATABASE ada FROM DROPPED ada")
    admin.execute("DROP DATABASE ada")
    with pytest.raises(errors.ConfigurationError, match="2 dropped databases"):
        admin.execute("CREATE DATABASE ada FROM DROPPED ada")
    admin.execute("CREATE DATABASE ada FROM DROPPED $id", {"id": old})
    admin.execute("CREATE DATABASE bo FROM DROPPED ada")
    admin.execute("USE bo CREATE (:N)")
    assert admin.execute(f"USE ada {TEXT}").value() == "later"
    assert admin.execute(f"USE ada AS OF TRANSACTION 1 {TEXT}").value() == MARKER
    admin.execute("DROP DATABASE ada DESTROY DATA")
    assert not has_text() and not admin.execute("SHOW DROPPED DATABASES").to_dicts()


def test_it_is_destroyed_on_request_or_after_the_days_that_it_was_given(site):
    admin, databases, has_text = site
    grace = databases.grace
    grace.clock = ManualClock()
    for statement in ("DROP DATABASE ada", "CREATE DATABASE bo", "DROP DATABASE bo", "DROP DROPPED DATABASE bo"):
        admin.execute(statement)
    for statement in ("DROP DROPPED DATABASE bo", "CREATE DATABASE x FROM DROPPED `../system`", "USE ada RETURN 1"):
        with pytest.raises(errors.DatabaseNotFound):
            admin.execute(statement)
    for statement in ("SHOW DROPPED DATABASES", "DROP DROPPED DATABASE ada", "CREATE DATABASE x FROM DROPPED ada"):
        with pytest.raises(errors.MemoraDBError) as refused:
            admin.restricted(spaces=["a"]).execute(statement)
        assert "Forbidden" in refused.value.code
    grace.days = 0
    grace.clock.advance(6 * DAY_NS)
    assert grace.expire() and has_text()
    grace.clock.advance(DAY_NS)
    assert not grace.expire() and not has_text()


def test_a_store_that_fails_at_any_step_of_a_drop_and_its_undoing_loses_nothing(tmp_path):
    for step in count():
        steps = count()

        def fail(*_, steps=steps, step=step):
            if next(steps) >= step:
                raise errors.TargetUnavailable("The store is away.")

        with Servers(tmp_path / str(step)) as servers:
            servers.open(create=True).execute("CREATE (:N)")
            try:
                servers.bucket(fail).drop("ada", "kept")
                servers.bucket(fail).restore("kept", "ada")
                break
            except errors.TargetUnavailable:
                servers.bucket().restore("kept", "ada")
            assert servers.open().count() == 1


def test_a_server_that_lacks_the_setting_keeps_what_its_fleet_would(tmp_path, caplog):
    with Fleet(tmp_path) as fleet:
        name = fleet.start("a", "b").create("b")
        assert [member.notes["grace"] for member in fleet.members["b"].all()] == [0, 0]
        fleet.on_loop("a", lambda: fleet.members["a"].publish("grace", 7))
        eventually(lambda: fleet.served["b"].server.endpoint.databases.grace.days_in_force == 7)
        with fleet.connect("a") as admin:
            admin.execute(f"DROP DATABASE {name}")
            assert admin.execute("SHOW DROPPED DATABASES").column("name") == [name]
    assert "Another server has --drop-grace-days 7" in caplog.text
