"""What people see in a browser: the page at ``/``, and the schema as text."""

from __future__ import annotations

from contextlib import suppress
from functools import cache
from importlib.resources import files
from typing import Final, TypeAlias

from msgspec import Struct
from tornado.template import Template

from memoradb.core.errors import AuthenticationError
from memoradb.core.version import __version__

from ..session import Access
from .base import Handler
from .window import ANONYMOUS, lead_to_window, opens

NAMES_MAX: Final = 12
"""Labels and relationship types that the page lists, the most frequent first."""

_POLICY: Final = (
    "default-src 'none'; style-src 'unsafe-inline'; img-src data:; form-action 'self'; frame-ancestors 'none'"
)

Contents: TypeAlias = list[tuple[str, int, list[tuple[int, str]]]]


class Form(Struct):
    """What the sign-in form shows. It never repeats a password or a token."""

    user: str = ""
    problem: str = ""
    asks_new_password: bool = False


class HomeHandler(Handler):
    """GET /: leads a browser to the web UI or its sign-in form. Only a client that may query sees what it holds."""

    media_type, texts = "text/html", None

    def authenticate(self) -> None:
        # A browser signs in at the server that it has reached.
        self.needs_engine = self._window_cookie() is None
        with suppress(AuthenticationError):
            super().authenticate()

    def _window_cookie(self) -> str | None:
        """Return the cookie with which the client enters the web UI, if it needs no form."""
        token = self.get_query_argument("token", "")
        if opens(self.endpoint, token):
            return token
        if self.accepts("text/html") and not self.endpoint.authority.required:
            return ANONYMOUS
        return None

    async def get(self) -> None:
        if cookie := self._window_cookie():
            lead_to_window(self, cookie)
        elif hasattr(self, "session") and self.session.has_database:
            send_page(self, held=await self.session.perform(contents))
        else:
            problem = "The link's token is wrong or no longer valid." if self.get_query_argument("token", "") else ""
            send_page(self, form=Form(problem=problem))


def send_page(handler: Handler, *, held: Contents | None = None, form: Form | None = None, status: int = 200) -> None:
    """Answer with the server's page, which shows either what the database holds or the sign-in form."""
    endpoint = handler.endpoint
    page = _template().generate(
        version="" if handler.is_stranger else __version__,
        url=handler.base_url + handler.prefix,
        prefix=handler.prefix,
        contents=held,
        shown=NAMES_MAX,
        form=form,
        takes_owner_token=endpoint.system.takes_owner_token,
        has_users=bool(endpoint.authority.catalogue.users),
        needs_credential=endpoint.authority.required,
    )
    handler.set_header("Content-Security-Policy", _POLICY)
    handler.send_bytes(page, "text/html; charset=utf-8", status)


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


def contents(access: Access) -> Contents:
    """Return a title, the total, and the count for each name: first of nodes, then of relationships."""
    view = access.snapshot()
    labels = sorted(((view.statistics.nodes_with_label(name), name) for name in view.labels()), reverse=True)
    types = sorted(((view.statistics.relationships(name), name) for name in view.relationship_types()), reverse=True)
    nodes = access.execute("MATCH (n) RETURN count(n)").value()
    return [("Nodes", nodes, labels), ("Relationships", sum(count for count, _ in types), types)]
