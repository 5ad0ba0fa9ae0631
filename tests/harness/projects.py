"""A small project in git that is laid out like this one, for the tests of this folder."""

import os
import subprocess
import sys

from tests.harness.results import FOLDER_VARIABLE, SETTINGS
from tests.harness.tree import ROOT, git

SUMS = '''"""Sums."""

LIMIT = 10


def double(number):
    return 2 * number


def capped(number):
    return min(number, LIMIT)


def only_elsewhere():
    return 1
'''
FILES = {
    ".gitignore": "build/\n__pycache__/\n.pytest_cache/\n",
    "pyproject.toml": '[tool.pytest.ini_options]\npythonpath = ["."]\naddopts = "--import-mode=importlib"\n',
    "sums/basic.py": SUMS,
    "tests/sums/amounts.txt": "4",
    "tests/sums/test_limits.py": "from sums.basic import capped\n\ndef test_capped():\n    assert capped(11) == 10\n",
    "tests/far/test_far.py": """\
from sums.basic import double

def test_double():
    assert double(2) == 4

def test_unrelated():
    pass
""",
}


def make_project(root, monkeypatch, files=FILES):
    """Commit the files, and let pytest find the plugin but none of the settings of the run that tests it."""
    for name in ("CI", FOLDER_VARIABLE, *SETTINGS, "PYTEST_XDIST_WORKER"):
        monkeypatch.delenv(name, raising=False)
    monkeypatch.setenv("PYTHONPATH", str(ROOT))
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")  # an edit may keep a file's size and second
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    monkeypatch.setenv("PYTEST_PLUGINS", "tests.harness.plugin,xdist.plugin,pytest_cov.plugin,pytest_timeout")
    for path, text in files.items():
        write(root / path, text)
    git(root, "init", "-q")
    git(root, "add", "--all")
    git(root, "-c", "user.name=Ada", "-c", "user.email=ada@example.org", "commit", "-qm", "Begin", "--no-gpg-sign")
    return root


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def run_pytest(root, *arguments, **variables):
    command = [sys.executable, "-m", "pytest", "-q", *arguments]
    return subprocess.run(command, cwd=root, env=os.environ | variables, capture_output=True, text=True, check=False)
