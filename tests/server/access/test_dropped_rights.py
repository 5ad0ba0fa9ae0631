"""Dropping a database ends its grants and tokens, and undoing the drop restores them."""

import asyncio
from contextlib import ExitStack

import pytest

import memoradb
from memoradb.core import errors
from memoradb.core.clock import ManualClock
from memoradb.server.access.tokens import add_token, read_tokens
from tests.backup.sites import Store
from tests.bucket.served import serving
from tests.server.fleet.servers import Servers as Fleet
from tests.server.several_databases import several

ADMIN = "the administrator's token"


class Site:
    """A server with the databases `acme` and `other`, and a client that may use only the first."""

    def __init__(self, served, admin, folder=None):
        self.served, self.run, self.folder = served, admin.execute, folder
        self.databases = served.server.endpoint.databases
        self.run("CREATE DATABASE acme")
        self.run("CREATE DATABASE other")
        if folder:
            self.token = add_token(folder, "ada", databases=("Acme",))
        else:
            self.token = self.user(
                "ada", "GRANT ACCESS ON DATABASE acme TO ada", "GRANT MATCH {*} ON GRAPH acme TO ada"
            )

    def user(self, name, *grants):
        for statement in (f"CREATE USER {name}", f"CREATE ROLE {name}", f"GRANT ROLE {name} TO {name}", *grants):
            self.run(statement)
        return self.run(f"CREATE TOKEN own FOR {name}").value()

    def opens(self, database, token=None):
        headers = {"Authorization": f"Bearer {token or self.token}"}
        status = self.served.request("POST", f"/db/{database}/query", {"query": "MATCH (n) RETURN n"}, headers).status
        assert status in (200, 401, 403)
        return status == 200

    def listed(self):
        """Return the databases that the client's rights name."""
        if self.folder:
            return {name for token in read_tokens(self.folder) for name in token.databases}
        return set(self.run("SHOW ROLE ada PRIVILEGES").column("graph"))


@pytest.fixture(params=["token", "grant", "grant in a store", "grant in a fleet"])
def site(request, tmp_path):
    with ExitStack() as stack:
        servers = []
        if "fleet" in request.param:
            fleet = stack.enter_context(Fleet(tmp_path, token=ADMIN)).start("a", "b", bolt=False)
            servers = sorted(fleet.served, key=lambda name: fleet.members[name].owner("acme").name == name)
            servers = [fleet.served[name] for name in servers]  # the client's server does not own the database
        elif "store" in request.param:
            servers = [stack.enter_context(serving(Store(), tmp_path, token=ADMIN))]
        else:
            servers = [stack.enter_context(several(tmp_path, token=ADMIN))]
        for served in servers:
            served.server.endpoint.databases.grace.days = 7
        admin = stack.enter_context(memoradb.connect(servers[0].wire_url, token=ADMIN))
        yield Site(servers[0], admin, str(tmp_path / "system") if request.param == "token" else None)


on_one_server = pytest.mark.parametrize("site", ["token", "grant"], indirect=True)


def test_rights_end_with_their_database_and_come_back_with_it(site):
    assert site.opens("acme") and not site.opens("other")
    site.run("DROP DATABASE acme")
    site.run("CREATE DATABASE acme")
    assert not site.opens("acme")
    site.run("CREATE DATABASE renamed FROM DROPPED acme")
    assert site.opens("renamed") and not site.opens("acme")
    site.run("CREATE OR REPLACE DATABASE renamed")
    assert not site.opens("renamed")
    site.run("DROP DATABASE renamed DESTROY DATA")
    site.run("CREATE DATABASE renamed FROM DROPPED renamed")
    assert site.opens("renamed")
    site.run("DROP DATABASE renamed DESTROY DATA")
    site.run("CREATE DATABASE renamed")
    assert not site.opens("renamed") and not site.listed()


@on_one_server
def test_an_open_connection_does_not_reach_the_next_database_of_the_name(site):
    with memoradb.connect(site.served.wire_url, token=site.token, database="acme") as client:
        client.execute("RETURN 1")
        site.run("CREATE OR REPLACE DATABASE acme")
        with pytest.raises(errors.AuthenticationError, match="no access"):
            client.execute("MATCH (n) RETURN n")


@on_one_server
@pytest.mark.parametrize("is_asked", [True, False])
def test_rights_are_deleted_when_the_dropped_database_is(site, is_asked):
    clock = site.databases.grace.clock = ManualClock()
    site.run("DROP DATABASE acme")

    def expire():
        asyncio.run_coroutine_threadsafe(site.databases.expire(), site.databases._background[0].get_loop()).result()

    expire()
    assert site.listed() == set(site.run("SHOW DROPPED DATABASES").column("id"))
    if is_asked:
        site.run("DROP DROPPED DATABASE acme")
    else:
        clock.advance(7 * 86_400 * 10**9)
        expire()
    assert not site.listed()


@on_one_server
def test_a_drop_that_fails_leaves_the_rights(site, tmp_path):
    site.run("DROP DATABASE other")
    (tmp_path / "other").symlink_to(tmp_path / "acme", target_is_directory=True)  # a link cannot be dropped
    if site.folder:
        token = add_token(site.folder, "bo", databases=("other",))
    else:
        token = site.user("bo", "GRANT ACCESS ON DATABASE other TO bo")
    before = site.run("SHOW PRIVILEGES").rows, read_tokens(str(tmp_path / "system"))
    with pytest.raises(errors.ConfigurationError, match="is a link"):
        site.run("DROP DATABASE other")
    assert (site.run("SHOW PRIVILEGES").rows, read_tokens(str(tmp_path / "system"))) == before
    site.run("DROP DATABASE acme DESTROY DATA")
    (tmp_path / "other").unlink()
    # Nor does dropping a database that is missing end the rights that wait for it.
    site.run("DROP DATABASE other IF EXISTS")
    site.run("CREATE OR REPLACE DATABASE other")
    assert site.opens("other", token)


@pytest.mark.parametrize("site", ["token"], indirect=True)
def test_a_token_keeps_its_other_databases_but_none_becomes_its_home(site):
    token = add_token(site.folder, "both", databases=("acme", "other"))
    site.run("DROP DATABASE acme DESTROY DATA")
    site.run("CREATE DATABASE acme")
    assert site.opens("other", token) and not site.opens("acme", token)
    answer = site.served.request("POST", "/query", {"query": "CREATE ()"}, {"Authorization": f"Bearer {token}"})
    assert answer.status == 403 and "dropped" in answer.json()["detail"]


@pytest.mark.parametrize("site", ["grant"], indirect=True)
def test_a_denial_stays_with_the_name_and_follows_the_data(site):
    token = site.user("bo", "GRANT ROLE reader TO bo", "DENY ACCESS ON DATABASE acme TO bo")
    site.run("CREATE OR REPLACE DATABASE acme")
    site.run("CREATE DATABASE renamed FROM DROPPED acme")
    assert [site.opens(name, token) for name in ("acme", "renamed", "other")] == [False, False, True]
    assert set(site.run("SHOW ROLE bo PRIVILEGES").column("graph")) == {"acme", "renamed"}


def test_a_drop_does_not_turn_authentication_on(tmp_path):
    with several(tmp_path, "acme") as served:
        assert served.query("DROP DATABASE acme").status == 200
        assert served.query("CREATE DATABASE acme").status == 200
