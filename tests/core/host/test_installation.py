"""The command that adds an extra. ``tests/end_to_end/test_packaging.py`` runs it in a real installation."""

import json
import re
import shlex
import tomllib
from dataclasses import replace
from importlib.metadata import PathDistribution
from pathlib import Path

import pytest

from memoradb.core.host.installation import Installation

ROOT = Path(__file__).resolve().parents[3]
METADATA = """Name: memoradb
Requires-Dist: numpy>=1.26
Requires-Dist: keyring>=25; extra == 'keyring'
Requires-Dist: pypdf>=7.4; extra == 'documents'
"""
WITH_UV = "uv pip install --python /env/python 'keyring>=25'"
GIT = {"url": "ssh://git@example.com/m", "vcs_info": {"vcs": "git", "requested_revision": "v1"}}


@pytest.fixture
def installation(tmp_path):
    (tmp_path / "METADATA").write_text(METADATA)
    (tmp_path / "INSTALLER").write_text("uv")
    return Installation(tmp_path, "/env/python", PathDistribution(tmp_path), has_pip=False, is_windows=False)


def command_of_tool(installation, receipt, origin):
    (installation.prefix / "uv-receipt.toml").write_text(f"[tool]\n{receipt}", "utf-8")
    if origin:
        (installation.prefix / "direct_url.json").write_text(json.dumps(origin))
    return installation.command_for("keyring")


def test_pip_uv_and_pipx_are_given_the_libraries(installation):
    assert installation.command_for("keyring") == WITH_UV
    with_pip = replace(installation, has_pip=True)
    assert with_pip.command_for("keyring") == "/env/python -m pip install 'keyring>=25'"
    (installation.prefix / "pipx_metadata.json").touch()
    assert with_pip.command_for("keyring") == f"pipx inject {installation.prefix.name} 'keyring>=25'"


@pytest.mark.parametrize(
    ("python", "shown"), [(r"C:\env\python.exe", r"C:\env\python.exe"), (r"C:\A B\py.exe", r'& "C:\A B\py.exe"')]
)
def test_windows_gets_its_own_quotes(installation, python, shown):
    windows = replace(installation, python=python, has_pip=True, is_windows=True)
    assert windows.command_for("keyring") == f'{shown} -m pip install "keyring>=25"'


def test_a_tool_keeps_its_source_python_and_extras(installation):
    receipt = 'requirements = [{name = "memoradb", extras = ["embed"]}]\npython = "3.13"'
    expected = "uv tool install --python 3.13 'memoradb[embed,keyring] @ git+ssh://git@example.com/m@v1'"
    assert command_of_tool(installation, receipt, GIT) == expected


@pytest.mark.parametrize(
    ("receipt", "origin"),
    [
        ('requirements = [{name = "memoradb"}]', None),
        ('requirements = [{name = "memoradb", directory = "/deleted/clone"}]', {"url": "file:///deleted/clone"}),
        ('requirements = [{name = "memoradb"}, {name = "pandas"}]', GIT),
        ('requirements = [{name = "another-tool"}]', GIT),
        ("requirements = [", GIT),
    ],
)
def test_a_tool_that_cannot_be_installed_again_is_given_the_libraries(installation, receipt, origin):
    assert command_of_tool(installation, receipt, origin) == WITH_UV


def test_a_checkout_that_is_not_installed_names_itself(installation):
    assert shlex.split(replace(installation, package=None).command_for("embed"))[-1] == f"{ROOT}[embed]"


def test_no_extra_has_a_marker_or_our_name_which_the_command_cannot_pass_on():
    extras = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]["optional-dependencies"]
    assert not re.search(";|memoradb", str(extras))


def test_no_message_or_page_installs_our_name_from_a_registry():
    by_name = re.compile(r"""memoradb\[[a-z,{}]+\](?! @)|(pipx? install|tool install|uv add|uvx) ["']?memoradb(?!\[)""")
    paths = [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), *ROOT.glob("src/memoradb/*.py")]
    for folder in (ROOT / "src/memoradb").iterdir():
        paths += folder.rglob("*.py")
    assert [path for path in paths if by_name.search(path.read_text("utf-8"))] == []
