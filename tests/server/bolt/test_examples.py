"""The manual's example for the JavaScript driver prints what it says."""

import shutil

from tests.clients.examples import run_example
from tests.server.bolt.javascript import need, package  # noqa: F401
from tests.server.served import serve


def test_it_stores_and_recalls_a_memory(package):  # noqa: F811
    with serve(bolt=True, token="a-token") as served:
        node = need(shutil.which("node")), "--input-type=module"
        run_example("JavaScript driver", served.bolt_url, *node, cwd=package.parents[1], MEMORADB_TOKEN="a-token")
