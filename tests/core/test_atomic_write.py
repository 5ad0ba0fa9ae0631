"""A file has its old content or its new one, with the right permissions, and nothing is left beside it."""

import os
import stat
import sys
from unittest.mock import Mock

import pytest

from memoradb.core.atomic_write import AtomicWrite


@pytest.fixture
def path(tmp_path):
    (tmp_path / "file").write_bytes(b"old")
    return tmp_path / "file"


def test_the_content_is_synced_whole_before_it_replaces_the_old(path):
    seen = []

    def sync(descriptor):
        seen.append((os.fstat(descriptor).st_size, path.read_bytes()))

    with AtomicWrite(path, sync=sync) as file:
        file.write(b"newer")
    assert seen == [(5, b"old")]
    assert path.read_bytes() == b"newer" and os.listdir(path.parent) == ["file"]


@pytest.mark.parametrize("error", [OSError, KeyboardInterrupt])
@pytest.mark.parametrize("step", ["write", "chmod", "fsync", "replace"])
def test_a_failure_at_any_step_changes_nothing(path, monkeypatch, step, error):
    with monkeypatch.context() as patched:
        patched.setattr(os, step, Mock(side_effect=error))
        with pytest.raises(error), AtomicWrite(path, keeps_mode=True, sync=os.fsync) as file:
            os.write(file.fileno(), b"new")
    assert path.read_bytes() == b"old" and os.listdir(path.parent) == ["file"]


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no such permissions")
@pytest.mark.parametrize(
    ("old", "options", "new"),
    [
        (None, {}, 0o600),
        (None, {"mode": 0o700, "keeps_mode": True}, 0o700),
        (0o644, {}, 0o600),
        (0o644, {"keeps_mode": True, "keeps_owner": True}, 0o644),
        (0o600, {"mode": 0o666, "keeps_mode": True}, 0o600),
    ],
)
def test_a_file_never_has_wider_permissions_than_it_ends_with(path, old, options, new):
    if old is None:
        path.unlink()
    else:
        path.chmod(old)
    with AtomicWrite(path, **options) as file:
        assert stat.S_IMODE(os.fstat(file.fileno()).st_mode) & ~new == 0
    assert stat.S_IMODE(path.stat().st_mode) == new
