"""Keep web pages away from a server without a token."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final

from memoradb.core.errors import RemoteProtocolError

from ..config import is_loopback

_AUTHORITY: Final = re.compile(r"(?:\[([0-9a-f:.]+)\]|([0-9a-z.]+))(?::[0-9]{0,5})?")


@lru_cache(maxsize=64)  # only accepted headers are kept, and a client sends the same with each request
def check_local(host: str, origin: str | None) -> None:
    """Raise ``RemoteProtocolError`` unless ``host`` is this machine and ``origin``, if any, is the server itself.

    Another local port is another program, whose pages may run scripts from anywhere.
    """
    found = _AUTHORITY.fullmatch(host.lower())
    if found is None or not is_loopback(found[1] or found[2]):
        refused = f"only to requests for this machine, not for `{host}`"
        hint = "Set a token (MEMORADB_TOKEN or --token-file), or use http://127.0.0.1."
    elif origin is not None and origin.lower() not in (f"http://{found[0]}", f"https://{found[0]}"):
        refused = f"to no web page from `{origin}`"
        hint = "To let that page call the server, name its origin in the setting `cors_origins` (--cors-origins)."
    else:
        return
    raise RemoteProtocolError(
        f"Without a token the server answers {refused}.",
        hint=hint,
        code="Neo.ClientError.Security.Forbidden",
    )
