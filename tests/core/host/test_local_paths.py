"""Editors' addresses, and folders with several names."""

import json
import os
from pathlib import PurePosixPath, PureWindowsPath
from urllib.parse import quote

import pytest

from memoradb.backup.location import locate
from memoradb.core.host.capture_scope import Scope
from memoradb.core.host.local_paths import is_same, path_of
from memoradb.server.hook.events import parse


@pytest.mark.parametrize(
    "address",
    [
        *("file:///c%3A/Zo%C3%AB%20x", "file:///C:/Zoë x", "FILE://localhost/c:/Zoë x", "file:/c:/Zoë x"),
        *("file://C:\\Zoë x", "file://c:/Zoë x", "/c:/Zoë x", "/c%3A/Zo%C3%AB%20x", "\\c:\\Zoë x", "C:\\Zoë x"),
    ],
)
def test_each_form_of_a_windows_folder_is_read(address):
    assert path_of(address, is_windows=True) == "C:\\Zoë x"


@pytest.mark.parametrize("name", ["a b", "C#", "50%20", "東京", "a+b", "a\nb"])
def test_a_name_survives_with_and_without_a_url(name):
    for path in (PurePosixPath("/c:", name), PureWindowsPath("D:/", name), PureWindowsPath("//nas/share", name)):
        url = ("file:" if path.drive.startswith("\\") else "file://") + "/" * (path.drive == "D:")
        for address in (url + quote(path.as_posix()), str(path)):
            assert path_of(address, isinstance(path, PureWindowsPath)) == str(path)


def test_a_target_may_be_a_url(tmp_path):
    assert locate((tmp_path / "a b").as_uri()) == str(tmp_path / "a b")


def is_captured(root, option, folder, *further):
    event = {"hook_event_name": "beforeSubmitPrompt", "prompt": "Hello", "workspace_roots": [root, *further]}
    return parse(f"\0{option}={folder}\0\0{json.dumps(event)}".encode()).has_said


def test_a_workspace_is_not_captured_if_any_of_its_roots_is_excepted(tmp_path):
    (shop := tmp_path / "shop").mkdir()
    (secret := tmp_path / "secret").mkdir()
    assert not is_captured(str(shop), "--except", secret, str(secret))
    assert is_captured(str(shop), "--except", secret, str(shop / "docs"))


def test_a_scope_knows_its_folder_as_editors_write_it(tmp_path):
    (secret := tmp_path / "my secret").mkdir()
    of_cursor = "/" + secret.as_posix().lstrip("/")
    for root in (str(secret), of_cursor, f"file://{quote(of_cursor)}"):
        assert not is_captured(root, "--except", secret)
        assert is_captured(root, "--only", secret)
    assert is_captured(tmp_path.as_uri(), "--except", secret)


def test_a_missing_folder_is_imported_but_not_captured_beside_an_exception(tmp_path):
    for root in (str(tmp_path / "gone"), "vscode-remote://wsl/secret", "", "file:///a%00b"):
        assert not is_captured(root, "--except", tmp_path / "secret")
    scope = Scope(excepted=(str(tmp_path / "secret"),))
    assert scope.has(str(tmp_path / "gone")) and not scope.has(str(tmp_path / "secret/gone"))


def test_folders_are_compared_by_identity(tmp_path, monkeypatch):
    (tmp_path / "Clients").mkdir()
    stat = os.stat
    with monkeypatch.context() as patch:  # as on macOS, where realpath keeps the case that was typed
        patch.setattr(os, "stat", lambda path, **more: stat(str(path).replace("clients", "Clients"), **more))
        assert not Scope(excepted=(str(tmp_path / "clients"),)).has(str(tmp_path / "Clients/gone"))
    assert not is_same(str(tmp_path), "\0")
