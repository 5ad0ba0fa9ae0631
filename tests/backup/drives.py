"""A drive that is unplugged while its folder is in use."""

import os
from contextlib import suppress
from itertools import count
from threading import RLock
from unittest.mock import patch

from memoradb.backup.folder import Folder
from memoradb.core.errors import StorageError


def unplug_during(work, folder, step, is_mount_point):
    """Take a folder away before one of the calls that ``work`` makes on it, and put it back afterwards.

    Returns:
        Whether ``work`` got as far as that call.
    """
    away, calls = folder.with_name("unplugged"), count()
    one_at_a_time = RLock()  # Windows cannot rename a folder while another thread writes in it

    def before_call():
        if next(calls) == step:
            folder.rename(away)
            if is_mount_point:
                folder.mkdir()

    def preceded(method):
        def call(*arguments, **options):
            with one_at_a_time:
                before_call()
                return method(*arguments, **options)

        return call

    methods = {name: preceded(getattr(Folder, name)) for name in ("read", "write", "create", "list", "delete")}
    with patch.multiple(Folder, **methods), suppress(StorageError):
        work()
    if not away.exists():
        return False
    if is_mount_point:
        assert os.listdir(folder) == []
        folder.rmdir()
    assert not folder.exists()
    away.rename(folder)
    return True
