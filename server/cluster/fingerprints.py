"""Tell a repeated request from another one that reuses its idempotency key."""

from __future__ import annotations

import json
from hashlib import blake2b
from typing import Any

from memoradb.core.errors import ArgumentError
from memoradb.core.origin import FINGERPRINT
from memoradb.storage.history import History

from ..wire.messages import encode_value, to_wire


def fingerprint(given: object) -> str:
    """Return the suffix for the id of a request with these parameters. The order of keys does not matter."""
    try:
        text = json.dumps(given, sort_keys=True, default=_plain)
    except (TypeError, ValueError, RecursionError):
        text = ""  # no statement accepts such a value
    return FINGERPRINT + blake2b(text.encode(), digest_size=8).hexdigest()


def _plain(value: Any) -> str:
    return encode_value(to_wire(value)).hex()


def check_fingerprint(history: History, request: str, position: int) -> None:
    """Raise ``ArgumentError`` if the request's first attempt, at ``position``, had other parameters."""
    commit = history.commit_at(position) if FINGERPRINT in request else None
    origin = commit and commit.changeset.origin
    if origin and FINGERPRINT in (origin.request or "") and origin.request != request:
        raise ArgumentError(
            "This idempotency key was already used with other parameters.",
            hint="The request had no effect. Give each write a new key.",
        )
