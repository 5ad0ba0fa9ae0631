"""Enforce the quotas of databases and users, on the server that has the database open.

Requests are counted with a token bucket that holds one second's worth. Sizes are checked at commit, by
``storage.transactions.size_quota``.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Final, TypeVar

from memoradb.core.clock import Clock
from memoradb.core.errors import QuotaExceeded
from memoradb.core.temporal.calendar import SECOND_NS
from memoradb.memory.model.former import FORMER, removal_bytes
from memoradb.memql.administration.catalogue import ONLY_DATABASE
from memoradb.memql.administration.quotas import NO_QUOTA, PROVIDED, Quota
from memoradb.memql.administration.statements import ALIAS, ONLY_NAME
from memoradb.storage.transactions.size_quota import Marks, SizeLimits, SizeQuota

from ..access.authority import Authority

T = TypeVar("T")

FORGETTING_KEYS: Final[Marks] = {
    "status": None,
    "retracted_text": None,
    "withheld": None,
    "hidden": None,
    "retracted_fact": None,
    FORMER: removal_bytes,
}
"""The properties that take a memory out of use, also in an undo or the review. A quota does not refuse them."""

REFUSAL_NS: Final = 10_000_000
"""Time between two refusals of one tenant. Clients that ask again at once would otherwise keep the loop busy."""

REFUSAL_DELAY_NS_MAX: Final = 250_000_000

ACCOUNTS_MIN: Final = 1_024
"""The number of accounts from which idle ones are dropped."""


@dataclass(slots=True)
class Account:
    """What one database or user has asked for."""

    title: str
    running: int = 0
    full_ns: int = 0
    """The time at which the bucket is full again."""
    next_refusal_ns: int = 0

    def refusal(self, quota: Quota, now_ns: int) -> QuotaExceeded | None:
        """Return why another request may not start now."""
        if quota.statements and self.running >= quota.statements:
            limit, value, unit = "QUOTA STATEMENTS", quota.statements, "at once"
        elif quota.requests and self.full_ns + SECOND_NS // quota.requests > now_ns + SECOND_NS:
            limit, value, unit = "QUOTA REQUESTS", quota.requests, "a second"
        else:
            return None
        message = f"{self.title} has reached its {limit} of {value:,} {unit}."
        return QuotaExceeded(message, limit=limit, value=value, hint="The request had no effect. Send it again later.")

    def refusal_delay_ns(self, now_ns: int) -> int:
        """Give a refusal its place after the earlier ones."""
        delay_ns = min(max(0, self.next_refusal_ns - now_ns), REFUSAL_DELAY_NS_MAX)
        self.next_refusal_ns = now_ns + delay_ns + REFUSAL_NS
        return delay_ns


@dataclass(slots=True)
class Claim:
    """One request's use of the quotas of its user and its database."""

    accounts: list[tuple[Account, Quota]]
    now_ns: int

    def try_begin(self) -> tuple[Account, QuotaExceeded] | None:
        """Count the request, or return the account that refuses it, and why."""
        for account, quota in self.accounts:
            if error := account.refusal(quota, self.now_ns):
                return account, error
        for account, quota in self.accounts:
            account.running += 1
            if quota.requests:
                account.full_ns = max(account.full_ns, self.now_ns) + SECOND_NS // quota.requests
        return None

    def end(self) -> None:
        """Count the request as finished."""
        for account, _ in self.accounts:
            account.running -= 1

    def withdraw(self) -> None:
        """Take back ``try_begin``, because the request will be counted again."""
        self.end()
        for account, quota in self.accounts:
            if quota.requests:
                account.full_ns -= SECOND_NS // quota.requests


class Quotas:
    """The accounts of one server. Use it on the server's loop."""

    def __init__(self, authority: Authority, clock: Clock) -> None:
        self._authority, self._clock = authority, clock
        self._accounts: dict[str, Account] = {}
        self._accounts_max = ACCOUNTS_MIN
        self.refusals = 0

    def size_quota(self, database: str) -> SizeQuota:
        """Return what checks the commits of a database, in their own threads."""

        def limits_of(principal: str | None) -> SizeLimits:
            if not self.exist:
                return SizeLimits()
            return SizeLimits(self._of_database(database).size, self._of_user(principal).size)

        return SizeQuota(limits_of, self._count_refusal, FORGETTING_KEYS)

    @property
    def exist(self) -> bool:
        """Whether any database or user has a quota."""
        return bool(self._authority.catalogue.quotas)

    def claim(self, database: str, user: str | None) -> Claim:
        """Return the accounts in which a request counts."""
        now_ns = self._clock.monotonic_ns()
        self._drop_idle(now_ns)
        quotas = {
            f"The user `{user}`": self._of_user(user),
            f"The database `{database or ONLY_NAME}`": self._of_database(database),
        }
        return Claim([(self._accounts.setdefault(title, Account(title)), quotas[title]) for title in quotas], now_ns)

    async def run(self, claim: Claim, start: Callable[[], Awaitable[T]]) -> T:
        """Count a request and await it, or raise ``QuotaExceeded`` without starting it."""
        if refused := claim.try_begin():
            account, error = refused
            self._count_refusal()
            await asyncio.sleep(account.refusal_delay_ns(claim.now_ns) / SECOND_NS)
            raise error
        try:
            return await start()
        finally:
            claim.end()

    def _count_refusal(self) -> None:
        self.refusals += 1

    def _of_database(self, name: str) -> Quota:
        names = (ONLY_NAME, ALIAS) if name == ONLY_DATABASE else (name,)
        return NO_QUOTA if name == "system" else self._authority.catalogue.quota("database", *names)

    def _of_user(self, name: str | None) -> Quota:
        catalogue = self._authority.catalogue
        if name and (name in catalogue.users or name.startswith(PROVIDED)):
            return catalogue.quota("user", name)
        return NO_QUOTA

    def _drop_idle(self, now_ns: int) -> None:
        if len(self._accounts) >= self._accounts_max:
            busy = [account for account in self._accounts.values() if account.running or account.full_ns > now_ns]
            self._accounts = {account.title: account for account in busy}
            self._accounts_max = max(ACCOUNTS_MIN, 2 * len(busy))
