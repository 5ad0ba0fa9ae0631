"""Install Neo4j's JavaScript driver for the tests that need it."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

DRIVER = "neo4j-driver@6.3.0"


def need(program):
    return program or (pytest.fail if os.environ.get("CI") else pytest.skip)("needs Node, npm and Chromium")


@pytest.fixture(scope="module")
def package():
    home = Path(sys.prefix, DRIVER)
    if not (home / "package-lock.json").exists():
        options = ("--silent", "--ignore-scripts", "--no-audit", "--no-fund", "--prefix", home)
        subprocess.run([need(shutil.which("npm")), "install", *options, DRIVER], check=True)
    return home / "node_modules" / "neo4j-driver"
