"""The programs from npm that `make test-conformance` installs."""

import os
import subprocess

import pytest

FOLDER = os.environ.get("MCP_PROGRAMS", "")
ENVIRONMENT = {"PATH": os.pathsep.join((FOLDER, os.environ["PATH"]))}

needs_programs = pytest.mark.skipif(not FOLDER, reason="needs programs from npm: run `make test-conformance`")


def run(*command, cwd):
    done = subprocess.run(command, env=os.environ | ENVIRONMENT, cwd=cwd, capture_output=True, text=True, timeout=110)
    print(done.stdout[-6000:], done.stderr)
    assert done.returncode == 0
