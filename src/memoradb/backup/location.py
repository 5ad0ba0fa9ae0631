"""Turn what a user writes as TARGET into a target."""

from __future__ import annotations

import os
import re
from typing import Final

from memoradb.core.errors import ConfigurationError
from memoradb.core.host.local_paths import path_of

from .folder import Folder
from .target import Target

_STORE: Final = re.compile(r"(s3|gs|az)://[A-Za-z0-9][A-Za-z0-9._-]*(/[^/?#@\0- ]+)*")


def locate(given: str | os.PathLike[str]) -> str:
    """Return the URL of an object store, or an absolute path. Raise ``ConfigurationError`` for anything else.

    >>> locate("s3://bucket/notes/")
    's3://bucket/notes'
    """
    text = os.fspath(given)
    if _STORE.fullmatch(url := text.rstrip("/")):
        return url
    if text.startswith("file:///"):
        text = path_of(text)
    if not text or "\0" in text or re.match(r"[\w+]{2,}:", text):  # not quoted, since a URL may contain a password
        raise ConfigurationError(
            "A target is a folder, s3://BUCKET/PREFIX, gs://BUCKET/PREFIX or az://CONTAINER/PREFIX.",
            hint="Credentials and the endpoint come from the environment, not from the URL.",
        )
    return os.path.abspath(os.path.expanduser(text))


def target_at(location: str, retries: bool = True, gentle: bool = False) -> Target:
    """Return the target at a location that ``locate`` returned."""
    if os.path.isabs(location):
        folder = Folder(location, gentle)
        folder.refuse_foreign()
        return folder
    from .object_store import ObjectStore

    return ObjectStore(location, retries)
