"""Runs Cognee's graph store tests with ``MemoraDBAdapter`` in place of its Ladybug and Postgres adapters.

The first argument is a clone of Cognee, or empty for the tests in the installed package. The others are pytest's.
"""

import os
import re
import shutil
import sys
import tempfile
from importlib import import_module
from pathlib import Path

import pytest

from tests.integrations.cognee_kit.offline import environment

FILES = (
    "integration/infrastructure/graph/test_*_contract.py",
    "integration/infrastructure/graph/test_kuzu_adapter.py",
    "integration/infrastructure/graph/test_ladybug_add_node_upsert.py",
    "integration/infrastructure/graph/test_ladybug_degree_seeds.py",
    "integration/modules/user_preferences/test_preference_store_default_adapter.py",
    "unit/infrastructure/databases/graph/test_learned_properties_survive_upsert.py",
    "e2e/postgres/test_postgres_adapter.py",
    "journeys/test_data_lifecycle.py",
    "journeys/test_idempotency_and_recovery.py",
)
OTHER_STORES = re.compile(r"neo4j|postgres|subprocess")
"""Matches the tests and parameters for other servers and for Ladybug's worker process."""
LEFT_OUT = {
    # These use private attributes of the replaced adapters.
    "test_delete_graph_waits_for_in_flight_query",
    "test_query_does_not_block_event_loop_during_slow_redis_acquire",
    "test_node_write_rolls_back_when_provenance_fails",
    "test_edge_write_rolls_back_when_provenance_fails",
    # These expect limits of Postgres: no Cypher, and no NUL in strings.
    "test_query_raises_not_implemented",
    "test_node_and_edge_payloads_are_sanitized",
    # These are marked as failing in Cognee, which never calls their methods.
    "test_predecessors_and_successors",
    "test_get_disconnected_nodes",
}


def pytest_collection_modifyitems(config, items):
    left_out = [item for item in items if item.originalname in LEFT_OUT or OTHER_STORES.search(item.name)]
    config.hook.pytest_deselected(items=left_out)
    items[:] = [item for item in items if item not in left_out]


def main(folder, clone, *arguments):
    os.environ.update(environment(folder))
    import cognee

    from memoradb.integrations.cognee import MemoraDBAdapter, register

    class Ladybug(MemoraDBAdapter):
        def __init__(self, db_path, **settings):
            super().__init__(db_path)

    class Postgres(MemoraDBAdapter):
        db_uri = str(folder / "postgres")

        def __init__(self, connection_string):
            super().__init__(self.db_uri)

    register()
    stores = "cognee.infrastructure.databases.graph"
    import_module(f"{stores}.ladybug.adapter").LadybugAdapter = Ladybug
    import_module(f"{stores}.kuzu.adapter").KuzuAdapter = Ladybug
    import_module(f"{stores}.postgres_demo.adapter").PostgresDemoAdapter = Postgres

    # A copy is free of the pytest settings of the surrounding project.
    source = Path(clone, "cognee") if clone else Path(cognee.__file__).parent
    tests = shutil.copytree(source / "tests", folder / "suite", ignore=shutil.ignore_patterns("test_data"))
    files = []
    for pattern in FILES:
        found = sorted(map(str, tests.glob(pattern)))
        if not found:
            print(f"Not in this version of Cognee: {pattern}")
        files += found
    assert files, f"There are no graph store tests in {source}."
    options = ["-q", "--import-mode=importlib", "--runxfail", "--disable-warnings", "--timeout=300"]
    options += ["-o", "asyncio_default_fixture_loop_scope=function"]
    return pytest.main([*options, *files, *arguments], plugins=[sys.modules[__name__]])


if __name__ == "__main__":
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as folder:
        sys.exit(main(Path(folder), *sys.argv[1:]))
