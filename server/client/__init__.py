"""Clients for ``memoradb.connect("http://...")`` and ``memoradb.connect("memoradb://...")``.

Both offer the same ``execute`` and ``Result`` as an embedded database, and raise the same error classes. The HTTP
client requests MessagePack to preserve types that JSON lacks. Explicit transactions belong to the connection in the
wire protocol, and are identified by an id over HTTP.

``address`` chooses between ``http_client`` and ``wire_client``. They share ``answers`` (encoding and decoding),
``connections`` (sockets), ``routing`` (the members of a cluster) and ``transaction``.
"""

from .address import connect
from .http_client import HttpClient
from .transaction import ClientTransaction
from .wire_client import WireClient

__all__ = ["ClientTransaction", "HttpClient", "WireClient", "connect"]
