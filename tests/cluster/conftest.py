"""One cluster of three real servers, which tests share. Each test uses labels of its own."""

from collections.abc import Iterator

import pytest

from memoradb.cluster.local import LocalCluster
from tests.ports import free_port


@pytest.fixture(scope="session")
def shared_cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[LocalCluster]:
    with LocalCluster(tmp_path_factory.mktemp("cluster"), port=free_port, mcp=True) as started:
        yield started


@pytest.fixture
def cluster(shared_cluster: LocalCluster) -> LocalCluster:
    """The shared cluster, with all members running and a leader."""
    shared_cluster.settle()
    return shared_cluster
