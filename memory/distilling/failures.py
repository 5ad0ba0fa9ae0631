"""The ways in which a request to a language model fails."""

from __future__ import annotations

from memoradb.core.errors import ConfigurationError


class NoAnswer(ConfigurationError):
    """The model has failed, perhaps because of the prompt."""

    retry_seconds: float = 0
    """The wait that its server has asked for."""


class TooLong(NoAnswer):
    """The prompt does not fit into the model's context."""


class Unavailable(NoAnswer):
    """The model was not reached or takes no requests, so nothing was spent."""


class KeepsTools(Unavailable):
    """An assistant cannot be made to answer without tools, so it was not asked."""

    def __init__(self, assistant: str, reason: str) -> None:
        super().__init__(
            f"Distilling is paused: the tools of this {assistant} cannot be switched off, and a conversation may "
            f"contain orders. {reason} Update {assistant} and MemoraDB, or choose another model."
        )
