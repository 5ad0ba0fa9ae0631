"""Sign a browser in with the form of the page at ``/``, and out again."""

from __future__ import annotations

from typing import Final
from urllib.parse import parse_qsl

from memoradb.core.errors import AuthenticationError, MemoraDBError

from ..access.authority import Identity, Password, Secret
from ..fields import check_names
from ..request import Request
from ..session import WINDOW, Session
from ..transport.decoding import ON_LOOP_BYTES
from .errors import status_of
from .home import Form, send_page
from .window import ANONYMOUS, COOKIE, WindowHandler, browser_cookie, browser_of, lead_to_window, opens

FORM_BYTES_MAX: Final = 64 * 1024
"""Size of a form, which an unauthenticated client may send. It holds any token that fits into a header."""

_FIELDS: Final = ("user", "password", "new_password", "token")
_CHANGE_PASSWORD: Final = "ALTER CURRENT USER SET PASSWORD FROM $old TO $new"


class SignInHandler(WindowHandler):
    """POST ``/window/sign-in``: leads to the web UI, or shows the form again with the reason."""

    def authenticate(self) -> None:
        pass

    def admit(self) -> None:
        self.expect_body(FORM_BYTES_MAX)

    async def get(self) -> None:
        send_page(self, form=Form())

    async def post(self) -> None:
        fields = dict(parse_qsl(bytes(self.upload().take()).decode(errors="replace")))
        form = Form(user=fields.get("user", ""))
        token = fields.get("token", "").strip()
        try:
            check_names(fields, _FIELDS)
            if not self.endpoint.authority.required:
                secret = ANONYMOUS
            elif token:
                secret = await self._check_token(token)
            else:
                secret = await self._check_password(form, fields.get("password", ""), fields.get("new_password"))
            self._check_access(secret)
        except MemoraDBError as error:
            form.problem = f"{error.message} {error.hint or ''}".strip()
            send_page(self, form=form, status=403 if isinstance(error, AuthenticationError) else status_of(error))
            return
        assert isinstance(secret, str | Identity)
        lead_to_window(self, secret)

    async def _check_token(self, token: str) -> Secret:
        secret = await self.endpoint.authority.login(token, self.address)
        if not opens(self.endpoint, secret):
            raise AuthenticationError("The token is wrong or no longer valid.")
        return secret

    async def _check_password(self, form: Form, password: str, new_password: str | None) -> Secret:
        """Authenticate the form's user. A user who must change the password does that here, having no other right."""
        authority = self.endpoint.authority
        identity = authority.identify(await authority.login(Password(form.user, password), self.address))
        form.asks_new_password = bool(identity and identity.user and identity.user.must_change)
        if not form.asks_new_password:
            return identity
        if not new_password:
            raise AuthenticationError("You must change your password.", hint="Enter it again, with a new one.")
        session = Session(self.endpoint, WINDOW, secret=identity, address=self.address, needs_access=False)
        try:
            await session.enter()
            await session.run(Request(_CHANGE_PASSWORD, {"old": password, "new": new_password}), lambda _: None)
        finally:
            session.leave()
        form.asks_new_password = False
        return await authority.login(Password(form.user, new_password), self.address)

    def _check_access(self, secret: Secret) -> None:
        """Raise unless the caller can use the server's only database. With several, the web UI offers the others."""
        if self.endpoint.databases is None:
            Session(self.endpoint, WINDOW, secret=secret, address=self.address, database=self.database_name)


class SignOutHandler(WindowHandler):
    """POST ``sign-out``: ends all sign-ins of the browser and deletes its cookies. A token itself stays valid."""

    has_optional_body = True

    def authenticate(self) -> None:
        pass  # a user who has lost access can still sign out

    def admit(self) -> None:
        self.expect_body(ON_LOOP_BYTES)  # decoding more would need a session

    async def post(self) -> None:
        await self.body()
        if browser := browser_of(self):
            self.browsers.end(browser)
        self.clear_cookie(COOKIE, path=self.request.path.removesuffix("sign-out"))
        self.clear_cookie(browser_cookie(self.request.host))
        self.answer({})
