import pytest

from memoradb.core.errors import MemoraDBError
from memoradb.server.fleet.statements import offer_servers
from tests.server.fleet.servers import Servers


def test_only_an_administrator_sees_and_drains_servers(tmp_path):
    with Servers(tmp_path, token="a secret of the operator").start("a", "b") as servers, servers.connect("a") as admin:
        offer_servers(servers.served["a"].server.endpoint, servers.members["a"])
        admin.execute("CREATE USER ada")
        token = admin.execute("CREATE TOKEN laptop FOR ada").single()["token"]
        with servers.connect("a", token=token) as ada:
            for statement, action in (
                ("SHOW SERVERS", "look at the cluster"),
                ("ALTER SERVER 'b' DRAIN", "administer"),
            ):
                with pytest.raises(MemoraDBError, match=action):
                    ada.execute(statement)
            assert ada.execute("SHOW DATABASES").to_dicts() == []
        assert admin.execute("SHOW SERVERS").column("state") == ["ok", "ok"]
        admin.execute("ALTER SERVER 'b' DRAIN")
        assert admin.execute("SHOW SERVERS").column("state") == ["ok", "drained"]
