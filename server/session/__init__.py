"""The client session: the only way from a protocol handler to the database.

Each module adds one job to the class of the module before it, and calls none after it. ``identity`` knows who the
caller is, ``entry`` which database it has entered, and ``admission`` whether a request may start. ``running`` runs
statements and transactions, and ``services`` completes ``Session`` with all other requests. Start with ``running``.

``admission`` checks that the credential is still valid, the database exists, the server is not stopping, and the quotas
have room. ``server.running.local_route`` then checks the bookmark and finds the transaction, and
``server.running.writes`` rules out a second commit of a write with an id.
"""

from .identity import WINDOW
from .services import AT_OWNER, Access, Session, at_owner

__all__ = ["AT_OWNER", "WINDOW", "Access", "Session", "at_owner"]
