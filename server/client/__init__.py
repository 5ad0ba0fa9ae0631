"""The back ends of ``memoradb.connect("http://...")`` and ``memoradb.connect("memoradb://...")``.

The HTTP back end requests MessagePack to preserve types that JSON lacks. Explicit transactions belong to the connection
in the wire protocol, and are identified by an id over HTTP.

``address`` chooses between ``http_client`` and ``wire_client``. They share ``connections`` (sockets), ``tls``,
``routing`` (the members of a cluster) and ``pooled`` (the back end), and with joined databases ``pool`` and ``remote``.
``own_servers`` finds the token of a server that the same user runs on this machine.
``assistant`` is the ``--url`` of assistants, and ``releases`` refuses a server that is too old.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from memoradb.database import Transaction as ClientTransaction

    from .address import connect
    from .http_client import HttpClient
    from .wire_client import WireClient

__all__ = ["ClientTransaction", "HttpClient", "WireClient", "connect"]

_HOMES = {"HttpClient": "http_client", "WireClient": "wire_client", "connect": "address"}


def __getattr__(name: str) -> Any:
    # Python locks a module before its package. If the package imported its modules, two threads could deadlock.
    if name == "ClientTransaction":
        return import_module("memoradb.database").Transaction
    if name not in _HOMES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(f".{_HOMES[name]}", __name__), name)
