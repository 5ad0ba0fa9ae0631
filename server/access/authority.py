"""Authenticate credentials, and tell their rights in each database. A server has one ``Authority``.

The credentials are the tokens of the data directory, the catalogue's users and tokens, and an identity provider's
tokens. ``login`` does what is slow, once. ``identify`` and ``rights`` are quick, and a session asks them again for each
request, so that a revocation holds at once.
"""

from __future__ import annotations

import asyncio
import hmac
import os
from base64 import b64decode
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeAlias

import msgspec
from msgspec import Struct

from memoradb.core.errors import AuthenticationError, DatabaseClosed
from memoradb.core.values import Value
from memoradb.memql.administration.catalogue import ALL_RIGHTS, Catalogue, Rights, Token, User, refused
from memoradb.memql.administration.quotas import PROVIDED
from memoradb.memql.administration.secrets import is_password, token_hash

from ..config import ServerConfig
from .tokens import Tokens

if TYPE_CHECKING:
    from memoradb.database import Database


FAILURES_MAX: Final = 5
"""Wrong passwords for one user from one address, after which each further attempt has to wait."""

PAUSE_SECONDS: Final = 5
"""The first such wait. It doubles with each failure, up to 64 times as long."""

FORGIVEN_NS: Final = 3_600 * 10**9
"""Time without a wrong password after which the count starts again."""

CHECKS_MAX: Final = 256
"""Passwords that may wait to be checked."""

REMEMBERED_MAX: Final = 10_000
"""Entries in each table of logins, failures and rights."""

THROTTLED: Final = "Neo.ClientError.Security.AuthenticationRateLimit"
FORBIDDEN: Final = "Neo.ClientError.Security.Forbidden"


class Password(NamedTuple):
    """A user's name and password, as presented."""

    user: str
    password: str


class Identity(Struct, frozen=True):
    """Who presented a credential."""

    name: str
    """The principal of its writes."""
    key: str
    """Tells it from every other identity, and is no secret."""
    user: User | None = None
    token: Token | None = None
    """Its limits. None if it signed in with a password."""

    @property
    def home(self) -> str | None:
        """The database for requests that name none. If it was dropped, they are refused, and do not go to another."""
        databases = self.token and self.token.databases
        return databases[0].partition("~")[0] if databases else self.user and self.user.home

    @property
    def is_person(self) -> bool:
        """Whether it stands for somebody other than the store's owner, whose own devices have unrestricted tokens."""
        return self.user is not None or (self.token is not None and self.token.spaces is not None)


Secret: TypeAlias = str | Password | Identity | None
"""A token, a password, or what ``Authority.login`` has made of either."""


def credential(header: str) -> str | Password | None:
    """Extract the token or password from an ``Authorization`` header that was decoded as Latin-1.

    Most clients send UTF-8, but Python's ``http.client`` sends Latin-1.

    >>> credential("Bearer pä".encode().decode("latin-1")), credential("bearer pä"), credential("Basic x")
    ('pä', 'pä', None)
    >>> credential("Basic YWRhOmE6Yg==")
    Password(user='ada', password='a:b')
    """
    scheme, _, rest = header.partition(" ")
    scheme = scheme.lower()
    try:
        if scheme == "basic":
            return Password(*b64decode(rest).decode().partition(":")[::2])
        return rest.encode("latin-1").decode() if scheme == "bearer" else None
    except ValueError:
        return rest if scheme == "bearer" else None


class Authority:
    """Use it on the server's loop. Without ``config``, clients are local processes and need no credential."""

    def __init__(self, system: Database, config: ServerConfig | None) -> None:
        self._storage, self._clock = system.storage, system.query_engine.clock
        self._is_local = config is None
        self._tokens = Tokens(system.storage.path if config else None, config.token if config else None)
        self._provider, self._roles_claim = None, config.oidc_roles_claim if config else ""
        if config and config.oidc_issuer:
            from .provider import Provider

            self._provider = Provider(config, self._clock)
        self._required = self._provider is not None
        self.trusted_until_ns: int | None = None
        """If the catalogue is a copy, the time after which it is too old to admit a client."""
        self._decoded: tuple[Mapping[str, Value], Catalogue] = {}, Catalogue({})
        self._rights: dict[tuple[Identity, str], Rights] = {}
        self._rights_from: Catalogue | None = None
        self._salt, self._verified = os.urandom(32), dict[str, bytes]()
        """A quick hash of each right password by its stored hash, because HTTP sends it with every request."""
        self._failures: dict[tuple[str, str], tuple[int, int]] = {}
        """By user and address: the wrong passwords in a row, and the time of the last."""
        self._verifying, self._checks = asyncio.Lock(), dict[object, asyncio.Task[bool]]()

    @property
    def catalogue(self) -> Catalogue:
        """The latest committed catalogue. Any thread may ask for it."""
        known, catalogue = self._decoded
        if (notes := self._storage.store.snapshot().notes) is not known:
            catalogue = Catalogue(notes)
            self._decoded = notes, catalogue
        return catalogue

    @property
    def required(self) -> bool:
        """Whether clients must present a credential. Once true it stays true."""
        if not (self._required or self._is_local):
            self._required = self._tokens.required or bool(self.catalogue.users)
        return self._required

    @property
    def is_trusted(self) -> bool:
        """Whether the catalogue is recent enough."""
        return self.trusted_until_ns is None or self._clock.monotonic_ns() < self.trusted_until_ns

    @property
    def has_limits(self) -> bool:
        """Whether some client may not see everything, so that public pages must not tell how much there is."""
        return bool(self._provider or self._tokens.has_limits or (not self._is_local and self.catalogue.users))

    def is_person(self, name: str | None) -> bool:
        """Return whether an identity of this name, or of any, ``is_person``. Any thread may ask."""
        users, tokens = self.catalogue.users, self._tokens.with_spaces
        if name is None:
            return bool(self._provider or users or tokens)
        return name in users or name in tokens or name.startswith(PROVIDED)

    def is_slow(self, secret: Secret) -> bool:
        """Return whether a secret needs ``login``."""
        if self._provider and isinstance(secret, str):  # a JWT starts with `{"` in Base64
            return secret.startswith("ey") and secret.count(".") == 2 and not self._tokens.find(secret)
        return isinstance(secret, Password) and self.required

    async def login(self, secret: Secret, address: str) -> Secret:
        """Check a password or a provider's token for ``identify``, or raise ``AuthenticationError``."""
        if not self.is_slow(secret):
            return secret
        if isinstance(secret, Password):
            return await self._check_password(secret, address)
        assert self._provider is not None
        return _claimed(await self._provider.claims(str(secret)), self._roles_claim)

    async def _check_password(self, secret: Password, address: str) -> Identity:
        name, place = secret.user, (secret.user[:100], address)
        quick = hmac.digest(self._salt, secret.password.encode("utf-8", "surrogatepass"), "sha256")
        user = self.catalogue.users.get(name, User())
        failures, last_ns = self._failures.get(place, (0, 0))
        now, pause = self._clock.monotonic_ns(), PAUSE_SECONDS << min(max(0, failures - FAILURES_MAX), 6)
        if failures >= FAILURES_MAX and now < last_ns + pause * 10**9:
            raise AuthenticationError("Too many wrong passwords.", hint=f"Wait {pause} seconds.", code=THROTTLED)

        async def verify() -> bool:
            try:
                async with self._verifying:  # one at a time, since each takes a core and 19 MiB
                    is_right = await asyncio.to_thread(is_password, user.password, secret.password)
            finally:
                del self._checks[attempt]
            if is_right:
                self._failures.pop(place, None)
                _remember(self._verified, user.password, quick)
            return is_right

        if not hmac.compare_digest(self._verified.get(user.password, b""), quick):
            if (attempt := (name, user.password, quick)) not in self._checks:
                # Count it before it waits: the very wait tells the client that this is not the remembered password.
                _remember(self._failures, place, (failures + 1 if now < last_ns + FORGIVEN_NS else 1, now))
                if len(self._checks) >= CHECKS_MAX:
                    raise AuthenticationError("Too many clients are signing in.", hint="Try again.", code=THROTTLED)
                self._checks[attempt] = asyncio.create_task(verify())
            if not await asyncio.shield(self._checks[attempt]):
                raise AuthenticationError("The user's name or password is wrong.")
        return Identity(name, f"{name}:", user)

    def identify(self, secret: Secret, accepts_stale: bool = False) -> Identity | None:
        """Return who a secret stands for now, or None if none is required. Raise ``AuthenticationError``."""
        if self.trusted_until_ns is not None and not (self.is_trusted or accepts_stale):
            hint = "The request had no effect. Ask another server; this one's log says why."
            raise DatabaseClosed("This server cannot read the users and tokens from the store.", hint=hint)
        if not self.required:
            return None
        found = None
        if isinstance(secret, Identity) and secret.token:
            found = secret  # the provider's, which holds until it expires
        elif isinstance(secret, Identity):
            user = self.catalogue.users.get(secret.name)
            if user and secret.user and user.password == secret.user.password:
                found = Identity(secret.name, secret.key, user)
        elif isinstance(secret, str):
            if (token := self._tokens.find(secret)) and token.user is None:
                found = Identity(token.name, token.name, None, token)
            elif (token := self.catalogue.by_hash.get(token_hash(secret))) and token.user:
                found = Identity(token.user, f"{token.user}:{token.name}", self.catalogue.users[token.user], token)
        if found is None:
            hint = "Send it as `Authorization: Bearer ...`, or use --token-file or memoradb.connect(url, token=...)."
            if isinstance(secret, Identity):
                raise AuthenticationError(
                    "The user's password has changed, or the user is gone.", hint="Sign in again."
                )
            is_empty = isinstance(secret, str) and not secret.strip()
            raise AuthenticationError("The token is empty. " * is_empty + "A valid token is needed.", hint=hint)
        if found.user and found.user.is_suspended:
            raise AuthenticationError(f"The user `{found.name}` is suspended.", hint="Ask an administrator.")
        if (expires := found.token and found.token.expires) and expires.timestamp() * 1e9 <= self._clock.now_ns():
            raise AuthenticationError(f"The token expired on {expires:%Y-%m-%d at %H:%M %Z}.", hint="Get a new one.")
        return found

    def rights(self, identity: Identity | None, database: str) -> Rights:
        """Return what an identity may do in a database. Without access, the rights have a ``refusal``."""
        if identity is None:
            return ALL_RIGHTS
        catalogue, user, token = self.catalogue, identity.user, identity.token
        if catalogue is not self._rights_from:
            self._rights, self._rights_from = {}, catalogue
        if (rights := self._rights.get((identity, database))) is None:
            rights = catalogue.rights(identity.name, user, database) if user else ALL_RIGHTS
            if token:
                rights = rights.through(token, database)
            elif user and user.must_change:
                rights = refused("Change your password first: ALTER CURRENT USER SET PASSWORD FROM $old TO $new.")
            _remember(self._rights, (identity, database), rights)
        return rights

    def may_access(self, identity: Identity | None, database: str) -> bool:
        """Return whether an identity may use a database, whether or not that exists."""
        return self.rights(identity, database).refusal is None


class _Claims(Struct):
    sub: str
    exp: float
    roles: tuple[str, ...] | str = ()
    database: str | None = None
    spaces: tuple[str, ...] | None = None
    read_spaces: tuple[str, ...] | None = None


def _claimed(given: dict[str, Any], roles_claim: str) -> Identity:
    """Return the identity that a provider vouches for. The prefix keeps it apart from the catalogue's users."""
    try:
        claims = msgspec.convert(given | {"roles": given.get(roles_claim, ())}, _Claims)
        expires = datetime.fromtimestamp(claims.exp, UTC)
    except (ValueError, OverflowError, OSError, msgspec.ValidationError) as error:
        raise AuthenticationError(f"The token is refused: {error}.") from None
    name, databases = PROVIDED + claims.sub, None if claims.database is None else (claims.database,)
    spaces = None if claims.spaces is claims.read_spaces is None else claims.spaces or ()
    token = Token(name, "", False, "", spaces, claims.read_spaces or (), databases, expires)
    return Identity(
        name, f":{name}", User(roles=(claims.roles,) if isinstance(claims.roles, str) else claims.roles), token
    )


def _remember[K, V](table: dict[K, V], key: K, value: V) -> None:
    if table.pop(key, None) is None and len(table) >= REMEMBERED_MAX:
        del table[next(iter(table))]
    table[key] = value
