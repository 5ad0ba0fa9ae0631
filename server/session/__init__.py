"""The client session: the only way from a protocol handler to the database.

Each module adds one job to the class of the module before it, and calls none after it. ``identity`` knows who the
caller is, ``entry`` which database it has entered, and ``admission`` whether a request may start. ``running`` runs
statements and transactions, and ``services`` completes ``Session`` with all other requests. Start with ``running``.
"""

from .identity import WINDOW
from .services import AT_OWNER, Access, Session, at_owner

__all__ = ["AT_OWNER", "WINDOW", "Access", "Session", "at_owner"]
