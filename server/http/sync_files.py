"""Keep the files through which other stores sync. The server does not read them, and they may be encrypted."""

from __future__ import annotations

import os
from collections.abc import Callable
from contextlib import suppress
from typing import Final, TypeVar

from memoradb.backup.folder import Folder
from memoradb.core.caller import Action
from memoradb.core.errors import ConfigurationError, DiskFull

from ..request import Request
from ..tenants.databases import not_found
from ..tenants.sync_directory import folder_of
from ..transport.traffic import Payload
from .base import Handler

T = TypeVar("T")

NAME: Final = "([A-Za-z0-9][A-Za-z0-9._-]{0,199})"
"""One part of a path. It cannot leave its folder, or name a temporary file."""


class _SyncHandler(Handler):
    def admit(self) -> None:
        if self.endpoint.config.sync_directory is None:
            hint = "Start it with --sync-directory."
            self.refuse(ConfigurationError("This server keeps no files for sync.", hint=hint), 404)
        else:
            super().admit()

    async def in_group(self, group: str, work: Callable[[Folder], T], writes: bool = False) -> T:
        """Run a function on a group. Each database has its own, so that its users cannot reach those of another."""
        self.session.authorize(Action.READ_FILES, Request())
        if writes:
            self.session.authorize(Action.WRITE, Request())
        name, databases = self.session.database_name or "default", self.endpoint.databases

        def run() -> T:
            if databases is None or databases.sync_directory is None:
                return work(Folder(f"{folder_of(str(self.endpoint.config.sync_directory), name)}/{group}"))
            with databases.sync_directory.using(name, writes) as folder:
                if folder is None:
                    raise not_found(name)
                return work(Folder(f"{folder}/{group}"))

        return await self.session.call(run)


class SyncFolderHandler(_SyncHandler):
    """List the size and version of each file in a folder of a sync group."""

    async def get(self, group: str, folder: str) -> None:
        found = await self.in_group(group, lambda target: target.stat(folder))
        await self.send_json({name: [stat.size, str(stat.version)] for name, stat in found.items()})


class SyncFileHandler(_SyncHandler):
    """Read a file of a sync group. The status is 204 if there is none."""

    media_type = "application/octet-stream"

    async def get(self, group: str, folder: str, name: str) -> None:
        if (content := await self.in_group(group, lambda target: target.read(f"{folder}/{name}"))) is None:
            self.set_status(204)
        else:
            await self.send(Payload((content,)), self.media_type)


class SyncChangeHandler(_SyncHandler):
    """Store the body as a file of a sync group, or delete one. ``create`` leaves an existing file as it is."""

    takes = None

    async def post(self, group: str, folder: str, name: str, action: str) -> None:
        path, upload = f"{folder}/{name}", self.upload()

        def change(target: Folder) -> bool:
            if action == "delete":
                if is_there := path in target.list(folder):
                    target.delete([path])
                return is_there
            used_bytes = _size_bytes(os.path.dirname(target.location))
            if used_bytes + upload.size > (bytes_max := self.endpoint.config.sync_bytes_max):
                hint = "Its operator can raise --sync-bytes-max."
                raise DiskFull(f"The server keeps at most {bytes_max:,} bytes for sync.", hint=hint)
            if action == "create":
                return target.create(path, upload.take())
            target.write(path, upload.take(), durable=True)
            return True

        self.answer({"changed": await self.in_group(group, change, writes=True)})


def _size_bytes(root: str) -> int:
    total = 0
    for folder, _, names in os.walk(root):
        for name in names:
            with suppress(FileNotFoundError):  # deleted since the listing
                total += os.path.getsize(f"{folder}/{name}")
    return total
