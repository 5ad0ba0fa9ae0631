"""Make, hash and check passwords and tokens. A token has 256 random bits, so it needs no salt or slow hash."""

from __future__ import annotations

import hashlib
import re
import secrets
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from functools import cache
from typing import TYPE_CHECKING, Final

from memoradb.core.errors import ArgumentError, ConfigurationError
from memoradb.core.text.periods import UNITS_HINT, parse_period_us

if TYPE_CHECKING:
    from argon2 import PasswordHasher

PASSWORD_LENGTHS: Final = range(8, 1_025)

_NAME: Final = re.compile(r"\w[\w.@-]{0,63}")


def check_name(name: str, kind: str, reserved: str = "") -> None:
    """Raise ``ConfigurationError`` unless a user, role or token may have this name."""
    if name == reserved or not _NAME.fullmatch(name):
        hint = "Use up to 64 letters, digits and _ . @ -, starting with a letter or digit."
        hint += f" `{reserved}` is reserved." if reserved else ""
        raise ConfigurationError(f"{name!r} is not a valid {kind} name.", hint=hint)


def new_token() -> str:
    """Return the secret of a new token."""
    return f"mdb_{secrets.token_urlsafe(32)}"


def token_hash(secret: bytes | str) -> str:
    """Return what is stored of a token."""
    return hashlib.sha256(secret.encode("utf-8", "surrogatepass") if isinstance(secret, str) else secret).hexdigest()


def expiry(given: str, now: datetime) -> datetime:
    """Return the future time that a duration or an ISO 8601 text names. Without a zone it is UTC.

    >>> expiry("90d", datetime(2030, 1, 1, tzinfo=UTC)).isoformat()
    '2030-04-01T00:00:00+00:00'
    """
    with suppress(ValueError, OverflowError):
        if (period_us := parse_period_us(given)) is not None:
            time = now + timedelta(microseconds=period_us)
        else:
            time = datetime.fromisoformat(given.partition("[")[0])
        if (time := time.replace(tzinfo=time.tzinfo or UTC).astimezone(UTC)) > now:
            return time
    raise ArgumentError(
        f"{given!r} is no time in the future.", hint=f"Give a date (2040-01-31) or a duration. {UNITS_HINT}"
    )


@cache
def _hasher() -> PasswordHasher:
    from argon2 import PasswordHasher

    return PasswordHasher(time_cost=2, memory_cost=19 << 10, parallelism=1)  # Argon2id as OWASP recommends it


def password_hash(password: str) -> str:
    """Return what is stored of a password. It takes tens of milliseconds, during which other threads run."""
    if len(password) not in PASSWORD_LENGTHS:
        raise ArgumentError(f"A password has {PASSWORD_LENGTHS[0]} to {PASSWORD_LENGTHS[-1]:,} characters.")
    return _hasher().hash(password)


def is_password(stored: str, password: str) -> bool:
    """Check a password. Without a stored hash it takes as long, so that timing does not tell which users exist."""
    from argon2.exceptions import InvalidHashError, VerificationError

    given = password.encode("utf-8", "surrogatepass")
    if not stored:
        _hasher().hash(given)
    with suppress(VerificationError, InvalidHashError):
        return _hasher().verify(stored, given)
    return False
