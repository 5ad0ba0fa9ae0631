"""Turn what a user writes as TARGET into a target for sync."""

from __future__ import annotations

import os
import time
from collections.abc import Sequence

from memoradb.backup.folder import Folder
from memoradb.backup.location import locate, target_at
from memoradb.backup.target import Target

from .server_target import ServerTarget


class SharedFolder(Folder):
    """A folder that several stores write, and that a file service may carry."""

    def delete(self, names: Sequence[str]) -> None:
        """Also remove temporary files, which may hold erased text. A writer that loses its file sends a base later."""
        self._remove_temporary("segments", time.time())
        super().delete(names)


def address_of(given: str | os.PathLike[str]) -> str:
    """Return the form in which a store remembers a target. Raise ``ConfigurationError`` if it names none."""
    return ServerTarget(text).location if _is_server(text := os.fspath(given)) else locate(given)


def open_target(address: str) -> Target:
    """Return the target at an address that ``address_of`` returned."""
    if _is_server(address):
        return ServerTarget(address)
    return SharedFolder(address) if os.path.isabs(address) else target_at(address)


def _is_server(address: str) -> bool:
    return address.startswith(("http://", "https://"))
