"""Audit metadata that the log stores with a transaction's changes."""

from __future__ import annotations

from contextvars import ContextVar
from typing import Final

from msgspec import Struct, structs

from .errors import LimitError, TypeMismatch
from .limits import ORIGIN_TEXT_MAX
from .scalars.serializable import SerializableStruct


class Origin(SerializableStruct, Struct, frozen=True, omit_defaults=True, forbid_unknown_fields=True):
    """The client, tool and reason behind a transaction. Every field is optional.

    >>> Origin("claude", tool="store").updated(Origin(tool="update", reason="a correction"))
    Origin(principal='claude', tool='update', reason='a correction', request=None, answer=None, after=None)
    """

    principal: str | None = None
    """The client's name."""
    tool: str | None = None
    """The operation or procedure that requested the transaction."""
    reason: str | None = None
    """A one-sentence explanation of the change."""
    request: str | None = None
    """The idempotency key that identifies a write when the client resends it after a lost reply."""
    answer: bytes | None = None
    """The write's encoded result, stored if it is at most ``limits.ANSWER_BYTES_MAX`` bytes."""
    after: int | None = None
    """A position that was committed before the request's first attempt. It is not logged."""

    def __post_init__(self) -> None:
        for text in (self.principal, self.tool, self.reason, self.request):
            if text is not None and not (type(text) is str and len(text) <= ORIGIN_TEXT_MAX and text.isascii()):
                _check(next(name for name in self.__struct_fields__ if getattr(self, name) is text), text)
        if self.answer is not None and type(self.answer) is not bytes:
            raise TypeMismatch(f"The answer of a transaction is bytes, not a Python {type(self.answer).__name__}.")

    def updated(self, other: Origin) -> Origin:
        """Return a copy in which the fields that are set in ``other`` take precedence."""
        known = {name: value for name, value in structs.asdict(other).items() if value is not None}
        return structs.replace(self, **known)


PARTIAL_ANSWER: Final = b"\xc1"
"""The ``answer`` of a transaction that is one of several of its request. MessagePack never uses this byte."""

FINGERPRINT: Final = "\x1f"
"""In a ``request``, separates the id from a hash of the parameters."""

MODEL_TOOL: Final = "mcp"
"""The ``tool`` with which a model's statement starts, also between members. Its operation records its own name."""

UNSPECIFIED: Final = "unspecified"
"""What a model gives for an enum that it does not need. Some providers refuse an enum with an empty string."""

WINDOW_TOOL: Final = "window"
"""The ``tool`` with which the window's statements start."""

PROGRAM: Final[ContextVar[str | None]] = ContextVar("program", default=None)
"""The running command, such as ``memoradb import``: the default principal of its writes, and its name as a client."""


def _check(name: str, text: object) -> None:
    if type(text) is not str:
        raise TypeMismatch(f"The {name} of a transaction is text, not a Python {type(text).__name__}.")
    if len(text) > ORIGIN_TEXT_MAX:
        raise LimitError(
            f"The {name} of a transaction has at most {ORIGIN_TEXT_MAX:,} characters; this one has {len(text):,}.",
            limit="ORIGIN_TEXT_MAX",
            value=ORIGIN_TEXT_MAX,
        )
    if not text.isascii():
        try:
            text.encode()
        except UnicodeEncodeError:
            raise TypeMismatch(f"The {name} of a transaction holds half of a surrogate pair.") from None
