"""Which folders without git are projects, on Linux, macOS and Windows."""

import pytest

from memoradb.core.host.folders import is_within, working_folders

HOME = "/home/ada"


@pytest.mark.parametrize(
    "folder",
    [
        *("", "thesis", "/", "/home", "/home/ada", "/home/ada/", "/home/bo", "/root", "/home/ada/Desktop", "/mnt"),
        *("/tmp", "/tmp/x/y", "/var/tmp/x", "/home/ada/.config/app", "/usr/share/app", "/media/ada/stick"),
        *("/Users/ada/Downloads", "/private/var/folders/x/T/y", "/Applications/App.app/Contents", "/Volumes/Stick"),
        *("/Users/ada/Library/Application Support/App", "/Users/ada/Library/Mobile Documents/com~apple~CloudDocs"),
        *("C:\\", "c:\\users\\Ada", "C:\\Users\\Ada\\OneDrive - Acme\\Documents", "C:\\Windows\\System32", "D:/"),
        *("C:\\Users\\Ada\\AppData\\Local\\Temp\\x", "C:\\Program Files (x86)\\App", "\\\\server\\share"),
        *("/mnt/c", "/mnt/c/Users/Ada/Desktop"),
    ],
)
def test_a_folder_that_holds_anything_is_no_project(folder):
    assert working_folders(folder, HOME) == []


@pytest.mark.parametrize(
    "folder",
    [
        *("/home/ada/thesis", "/home/ada/Desktop/thesis", "/home/ada/tmp-results", "/srv/site", "/work", "/tmpl"),
        *("/Users/ada/Library/CloudStorage/Dropbox/thesis", "/Volumes/Stick/thesis", "/mnt/c/Users/Ada/thesis"),
        *("C:\\Users\\Ada\\OneDrive\\Documents\\thesis", "D:\\thesis", "\\\\server\\share\\thesis"),
    ],
)
def test_any_other_folder_is_one_and_so_are_those_in_it(folder):
    assert working_folders(folder, HOME) == [folder]
    assert working_folders(f"{folder}/documents", HOME) == [f"{folder}/documents", folder]


def test_the_environment_names_a_temporary_folder_which_may_hold_the_home(monkeypatch):
    monkeypatch.setenv("TMPDIR", "/scratch")
    assert working_folders("/scratch/thesis", HOME) == working_folders("/scratch/x", "/scratch/ada") == []
    assert working_folders("/scratch/ada/thesis", "/scratch/ada") == ["/scratch/ada/thesis"]


def test_a_longer_name_is_not_within_a_folder():
    assert is_within("/a/thesis/x", "/a/thesis") and not is_within("/a/thesis2", "/a/thesis")
