"""What people see in a browser: the page at ``/``, and the schema as text."""

from __future__ import annotations

from contextlib import suppress
from functools import cache
from importlib.resources import files
from typing import Final

from tornado.template import Template

from memoradb.core.errors import AuthenticationError
from memoradb.core.version import __version__

from ..session import Access
from .base import Handler
from .window import opens, sign_in

NAMES_MAX: Final = 12
"""Labels and relationship types that the page lists, the most frequent first."""


class HomeHandler(Handler):
    """GET /: says what this server is, or leads to the window. Only a client that may query sees what it holds."""

    media_type = "text/html"

    def authenticate(self) -> None:
        # A browser signs in at the server that it has reached.
        self.needs_engine = not opens(self.endpoint, self.get_query_argument("token", ""))
        with suppress(AuthenticationError):
            super().authenticate()

    async def get(self) -> None:
        if sign_in(self, self.get_query_argument("token", "")):
            return
        held = await self.session.perform(contents) if hasattr(self, "session") and self.session.has_database else []
        url = f"{self.request.protocol}://{self.request.host}{self.prefix}"
        page = _template().generate(version=__version__, url=url, contents=held, shown=NAMES_MAX)
        self.set_header("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; img-src data:")
        self.send_bytes(page, "text/html; charset=utf-8")


class SchemaHandler(Handler):
    """GET /api/v1/schema: the text of ``db.schema.outline``."""

    media_type, needs_engine = "text/plain", True

    async def get(self) -> None:
        lines = await self.session.perform(lambda access: access.execute("CALL db.schema.outline()").column("line"))
        self.set_header("X-Content-Type-Options", "nosniff")
        self.send_bytes("\n".join([*lines, ""]).encode(), "text/plain; charset=utf-8")


@cache
def _template() -> Template:
    return Template((files("memoradb.server.http") / "home.html").read_bytes())


def contents(access: Access) -> list[tuple[str, int, list[tuple[int, str]]]]:
    """Return a title, the total, and the count for each name: first of nodes, then of relationships."""
    view = access.snapshot()
    labels = sorted(((view.statistics.nodes_with_label(name), name) for name in view.labels()), reverse=True)
    types = sorted(((view.statistics.relationships(name), name) for name in view.relationship_types()), reverse=True)
    nodes = access.execute("MATCH (n) RETURN count(n)").value()
    return [("Nodes", nodes, labels), ("Relationships", sum(count for count, _ in types), types)]
