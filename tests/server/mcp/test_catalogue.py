"""The tool catalogue loads without heavy imports."""

import subprocess
import sys


def test_the_tools_are_listed_without_loading_what_runs_them():
    code = "import sys, memoradb.server.mcp.catalogue; print([m for m in ('numpy', 'lark', 'mcp') if m in sys.modules])"
    assert subprocess.check_output([sys.executable, "-c", code], text=True) == "[]\n"
