"""The quotas of databases and users, as the catalogue keeps them. ``server.tenants.quotas`` enforces them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from msgspec import Struct, structs

from memoradb.core.errors import ArgumentError
from memoradb.core.text.byte_sizes import parse_byte_size

EACH: Final = "*"
"""The name of the quota that holds for each database or user, where its own is silent."""

PROVIDED: Final = "oidc:"
"""The start of the names of an identity provider's users, who are not in the catalogue."""

LIMIT_MAX: Final = 1 << 62


class Quota(Struct, frozen=True, omit_defaults=True):
    """Bytes, requests per second, and statements at once. None is no limit."""

    size: int | None = None
    requests: int | None = None
    statements: int | None = None

    def over(self, default: Quota) -> Quota:
        """Return this quota, with the limits that it lacks from another."""
        return Quota(
            self.size or default.size, self.requests or default.requests, self.statements or default.statements
        )

    def changed(self, fields: Mapping[str, Any]) -> Quota:
        """Return this quota with the limits that a statement names, or raise ``ArgumentError``."""
        limits = {name: _limit(name, fields[name]) for name in self.__struct_fields__ if name in fields}
        if not limits:
            raise ArgumentError("SET QUOTA needs a limit.", hint="SET QUOTA SIZE '1GB' REQUESTS 100 STATEMENTS 8")
        return structs.replace(self, **limits)


NO_QUOTA: Final = Quota()


def _limit(name: str, text: str) -> int:
    if len(text) > len(str(LIMIT_MAX)):
        number = None
    elif text.isdecimal():
        number = int(text)
    else:
        number = parse_byte_size(text) if name == "size" else None
    if not number or number > LIMIT_MAX:
        example = "a size such as '500MB'" if name == "size" else "a whole number above 0"
        raise ArgumentError(f"{name.upper()} must be {example}.", hint="REMOVE QUOTA lifts the limits.")
    return number
