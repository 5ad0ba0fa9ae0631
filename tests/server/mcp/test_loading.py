"""A program that runs a server may import the MCP SDK itself."""

import subprocess
import sys
from pathlib import Path

PROGRAM = """
import sys, threading

from tests.server.served import serve

importers = set()

class Witness:
    def find_spec(self, name, path, target=None):
        if name.partition(".")[0] == "mcp":
            importers.add(threading.current_thread().name)

sys.meta_path.insert(0, Witness())
with serve(mcp=True):
    pass
print(*importers)
"""


def test_no_thread_of_a_running_server_imports_the_sdk():
    """Two threads that enter its cyclic imports at different modules deadlock. Stopping waits for all loading."""
    root = Path(__file__).parents[3]
    ran = subprocess.run([sys.executable, "-c", PROGRAM], cwd=root, capture_output=True, text=True)
    assert ran.stdout.split() == ["MainThread"], ran.stderr
