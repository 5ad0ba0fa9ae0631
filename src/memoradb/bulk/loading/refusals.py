"""The errors with which an import declines to double rows, and what tells a refusal from an interruption."""

from __future__ import annotations

from memoradb.core.errors import (
    ConfigurationError,
    ConstraintError,
    LimitError,
    MemoryLimitExceeded,
    MemQLError,
    QuotaExceeded,
)

from ..hints import Use


def doubling(cause: str) -> ConfigurationError:
    """Return the error for an import whose rows the graph may have already."""
    return ConfigurationError(
        f"{cause}, so this import could double rows.",
        hint=f"To make the graph follow the source, add {Use('update', True)}. "
        f"To add its rows beside those that are there, add {Use('append', True)}.",
    )


def is_refusal(error: BaseException) -> bool:
    """Return whether an error lies in the source or the options, so that running the import again cannot help."""
    if isinstance(error, MemoryLimitExceeded | QuotaExceeded):
        return False
    return isinstance(error, MemQLError | ConstraintError | ConfigurationError | LimitError)
