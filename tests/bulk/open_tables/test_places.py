"""The addresses of object stores that other tools get. No test here reaches a store."""

import json
import os
from unittest.mock import Mock, patch

import pytest

from memoradb.bulk.open_tables.places import public_url
from memoradb.core.errors import ConfigurationError


@pytest.mark.parametrize(
    ("environment", "host"),
    [
        ({"AZURE_STORAGE_ACCOUNT_NAME": "shop"}, "shop.dfs.core.windows.net"),
        ({"AZURE_STORAGE_ENDPOINT": "https://shop.blob.core.chinacloudapi.cn/"}, "shop.dfs.core.chinacloudapi.cn"),
        ({"AZURE_STORAGE_USE_EMULATOR": "true"}, "devstoreaccount1.dfs.core.windows.net"),
    ],
)
def test_a_container_of_azure_gets_its_account(environment, host):
    with patch.dict(os.environ, environment, clear=True):
        assert public_url("az://lake") == f"abfss://lake@{host}"
        assert public_url("az://lake/a/b") == f"abfss://lake@{host}/a/b"


def test_only_azure_needs_an_account():
    with patch.dict(os.environ, clear=True):
        assert public_url("s3://lake/a") == "s3://lake/a"
        with pytest.raises(ConfigurationError, match="account"):
            public_url("az://lake/a")


def test_icebergs_metadata_in_azure_has_addresses_that_its_readers_know(db, monkeypatch):
    pytest.importorskip("pyiceberg")
    from memoradb.bulk.open_tables import export

    objects = {}
    place = Mock(location="az://lake/graph", read=objects.get, stat=lambda _: {}, list=lambda _: list(objects))
    place.write = place.create = lambda name, data, durable=False: objects.setdefault(name, bytes(data))
    monkeypatch.setattr(export, "place_at", lambda _: place)
    with patch.dict(os.environ, {"AZURE_STORAGE_ACCOUNT_NAME": "shop"}, clear=True):
        db.execute("CREATE (:A)")
        export.export_tables(db.snapshot(), place.location, None, None, 0)
    metadata = json.loads(objects["nodes-A/metadata/v1.metadata.json"])
    assert metadata["location"] == "abfss://lake@shop.dfs.core.windows.net/graph/nodes-A"
    assert metadata["snapshots"][0]["manifest-list"].startswith(metadata["location"])
