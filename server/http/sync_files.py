"""Keep the files through which other stores sync. The server does not read them, and they may be encrypted."""

from __future__ import annotations

import os
from contextlib import suppress
from typing import Final
from urllib.parse import quote

from memoradb.backup.folder import Folder
from memoradb.core.caller import Action
from memoradb.core.errors import ConfigurationError, DiskFull

from ..request import Request
from ..transport.traffic import Payload
from .base import Handler

NAME: Final = "([A-Za-z0-9][A-Za-z0-9._-]{0,199})"
"""One part of a path. It cannot leave its folder, or name a temporary file."""


class _SyncHandler(Handler):
    def admit(self) -> None:
        if self.endpoint.config.sync_directory is None:
            hint = "Start it with --sync-directory."
            self.refuse(ConfigurationError("This server keeps no files for sync.", hint=hint), 404)
        else:
            super().admit()

    @property
    def root(self) -> str:
        """Each database has its own groups, so that its users cannot reach those of another."""
        name = quote(self.session.database_name or "default", safe="").replace(".", "%2E")
        return f"{self.endpoint.config.sync_directory}/{name}"

    def target(self, group: str) -> Folder:
        self.session.authorize(Action.READ_FILES, Request())
        return Folder(f"{self.root}/{group}")


class SyncFolderHandler(_SyncHandler):
    """List the size and version of each file in a folder of a sync group."""

    async def get(self, group: str, folder: str) -> None:
        target = self.target(group)
        found = await self.off_loop(lambda: target.stat(folder))
        await self.send_json({name: [stat.size, str(stat.version)] for name, stat in found.items()})


class SyncFileHandler(_SyncHandler):
    """Read a file of a sync group. The status is 204 if there is none."""

    media_type = "application/octet-stream"

    async def get(self, group: str, folder: str, name: str) -> None:
        target = self.target(group)
        if (content := await self.off_loop(lambda: target.read(f"{folder}/{name}"))) is None:
            self.set_status(204)
        else:
            await self.send(Payload((content,)), self.media_type)


class SyncChangeHandler(_SyncHandler):
    """Store the body as a file of a sync group, or delete one. ``create`` leaves an existing file as it is."""

    async def post(self, group: str, folder: str, name: str, action: str) -> None:
        target, path, upload = self.target(group), f"{folder}/{name}", self.upload()
        self.session.authorize(Action.WRITE, Request())

        def change() -> bool:
            if action == "delete":
                if is_there := path in target.list(folder):
                    target.delete([path])
                return is_there
            if _size_bytes(self.root) + upload.size > (bytes_max := self.endpoint.config.sync_bytes_max):
                hint = "Its operator can raise --sync-bytes-max."
                raise DiskFull(f"The server keeps at most {bytes_max:,} bytes for sync.", hint=hint)
            if action == "create":
                return target.create(path, upload.take())
            target.write(path, upload.take(), durable=True)
            return True

        self.answer({"changed": await self.off_loop(change)})


def _size_bytes(root: str) -> int:
    total = 0
    for folder, _, names in os.walk(root):
        for name in names:
            with suppress(FileNotFoundError):  # deleted since the listing
                total += os.path.getsize(f"{folder}/{name}")
    return total
