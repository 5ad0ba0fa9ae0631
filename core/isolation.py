"""How an explicit transaction is checked against others, and when.

Both choices travel as one text, its *mode*, in the field for the isolation level. A server that lacks checks at each
statement therefore refuses the transaction, where it would ignore a further field.
"""

from __future__ import annotations

from typing import Final, Literal, TypeAlias

from .errors import ConfigurationError

Isolation: TypeAlias = Literal["serializable", "snapshot"]
"""The isolation level. ``serializable`` validates reads and writes; ``snapshot`` validates only writes."""
Check: TypeAlias = Literal["commit", "statement"]
"""When unique keys and conflicts are checked first."""

ISOLATIONS: Final = ("serializable", "snapshot")
STATEMENT_CHECKS: Final = " with statement checks"
"""What follows the isolation level in the mode of a transaction with ``check="statement"``."""
MODES: Final = (*ISOLATIONS, *(isolation + STATEMENT_CHECKS for isolation in ISOLATIONS))


def mode_of(isolation: str, check: str) -> str:
    """Return the mode of a transaction. ``check_mode`` judges the isolation level, where the transaction begins.

    >>> mode_of("snapshot", "commit"), mode_of("snapshot", "statement")
    ('snapshot', 'snapshot with statement checks')
    """
    if check not in ("commit", "statement"):
        raise ConfigurationError(f"There is no check {check!r}.", hint='It is "commit" (the default) or "statement".')
    return isolation if check == "commit" else f"{isolation}{STATEMENT_CHECKS}"


def check_mode(mode: str) -> None:
    """Raise ``ConfigurationError`` for an unknown mode."""
    if mode not in MODES:
        raise ConfigurationError(
            f"There is no isolation {mode!r}.", hint='Isolation is "serializable" (the default) or "snapshot".'
        )
