"""Sign a browser in with the form of the page at ``/``, and out again."""

from __future__ import annotations

from typing import Final
from urllib.parse import parse_qsl

from memoradb.core.errors import ArgumentError, AuthenticationError, MemoraDBError

from ..authority import Identity, Password, Secret
from ..request import Request
from ..session import WINDOW, Session
from .errors import status_of
from .home import Form, send_page
from .window import ANONYMOUS, COOKIE, WindowHandler, lead_to_window, opens

FORM_BYTES_MAX: Final = 64 * 1024
"""Size of a form, which an unauthenticated client may send. It holds any token that fits into a header."""

_CHANGE_PASSWORD: Final = "ALTER CURRENT USER SET PASSWORD FROM $old TO $new"


class SignInHandler(WindowHandler):
    """POST ``/window/sign-in``: leads to the web UI, or shows the form again with the reason."""

    def authenticate(self) -> None:
        pass

    def admit(self) -> None:
        self.expect_body(FORM_BYTES_MAX)

    async def get(self) -> None:
        send_page(self, form=Form(database_name=self.database_name))

    async def post(self) -> None:
        fields = dict(parse_qsl(bytes(self.upload().take()).decode(errors="replace")))
        form = Form(user=fields.get("user", ""), database_name=fields.get("database", self.database_name))
        token = fields.get("token", "").strip()
        try:
            if not self.endpoint.authority.required:
                secret = ANONYMOUS
            elif token:
                secret = await self._check_token(token)
            else:
                secret = await self._check_password(form, fields.get("password", ""), fields.get("new_password"))
            await self._check_database(secret, form.database_name)
        except MemoraDBError as error:
            form.problem = f"{error.message} {error.hint or ''}".strip()
            send_page(self, form=form, status=403 if isinstance(error, AuthenticationError) else status_of(error))
            return
        if isinstance(secret, Identity):
            assert secret.user is not None
            # The salted hash gives a user the same path at each sign-in, under which the browser keeps saved queries.
            lead_to_window(self, self.browsers.begin(secret), form.database_name, seed=token or secret.user.password)
        else:
            lead_to_window(self, str(secret), form.database_name)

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

    async def _check_database(self, secret: Secret, name: str) -> None:
        """Raise unless the caller can use the database, so that the reason appears beside the form."""
        self.session = Session(self.endpoint, WINDOW, secret=secret, address=self.address, database=name)
        await self.session.enter()
        if self.session.absence:
            raise self.session.absence
        if not self.session.has_database:
            raise ArgumentError("This server has several databases.", hint="Enter the name of one.")


class SignOutHandler(WindowHandler):
    """POST ``sign-out``: ends the browser's session and deletes its cookie. A token stays valid."""

    def authenticate(self) -> None:
        pass  # a user who has lost access can still sign out

    async def post(self) -> None:
        self.browsers.end(self.cookie)
        self.clear_cookie(COOKIE, path=self.prefix + self.request.path.removesuffix("sign-out"))
        self.answer({})
