"""Clients for ``memoradb.connect("http://...")`` and ``memoradb.connect("memoradb://...")``.

Both offer the same ``execute`` and ``Result`` as an embedded database, and raise the same error classes. The HTTP
client requests MessagePack to preserve types that JSON lacks. Explicit transactions belong to the connection in the
wire protocol, and are identified by an id over HTTP.

``address`` chooses between ``http_client`` and ``wire_client``. They share ``answers`` (encoding and decoding),
``connections`` (sockets), ``routing`` (the members of a cluster) and ``transaction``.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from .address import connect
    from .http_client import HttpClient
    from .transaction import ClientTransaction
    from .wire_client import WireClient

__all__ = ["ClientTransaction", "HttpClient", "WireClient", "connect"]

_HOMES = dict(zip(__all__, ("transaction", "http_client", "wire_client", "address"), strict=True))


def __getattr__(name: str) -> Any:
    # Python locks a module before its package. If the package imported its modules, two threads could deadlock.
    if name not in _HOMES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f".{_HOMES[name]}", __name__), name)
