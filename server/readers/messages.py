"""The messages between a server and a reader.

They are pickled, which preserves every value exactly. That is safe because the pipes join a process and its own child.
"""

from __future__ import annotations

import pickle
from collections.abc import Hashable, Iterator, Mapping
from contextlib import suppress
from typing import IO, Any

from msgspec import Struct

from memoradb.core.errors import MemoraDBError
from memoradb.core.values import Value
from memoradb.memql.cost.constants import Costs
from memoradb.memql.options import Options
from memoradb.memql.result import Shown, Summary


class Open(Struct):
    """The server's first message."""

    path: str
    uuid: str
    costs: Costs
    data_key: bytes | None = None
    """That of an encrypted store, whose user's key a reader may be unable to get."""


class Advance(Struct):
    """The log is committed up to ``position``. The reader sends this back once it has applied that much."""

    position: int


class Run(Struct):
    """Run a statement on the state at ``position`` or a later one."""

    number: int
    position: int
    client: Hashable
    text: str
    parameters: Mapping[str, Value]
    options: Options


class Cancel(Struct):
    """Stop a statement, if it is still running."""

    number: int


class Reply(Struct):
    """A reader's message about the statement with this number."""

    number: int


class Started(Reply):
    """The reader has reached the statement's position."""


class Rows(Reply):
    """One batch of the result, by column."""

    piece: list[Shown]


class Done(Reply):
    """The end of the result."""

    columns: tuple[str, ...]
    row_count: int
    summary: Summary


class Failed(Reply):
    """The statement is at fault. Errors themselves do not unpickle, since some require keyword arguments."""

    kind: type[MemoraDBError]
    fields: dict[str, Any]

    def error(self) -> MemoraDBError:
        """Rebuild the error."""
        error = self.kind.__new__(self.kind, self.fields["message"])
        vars(error).update(self.fields)
        return error


class Declined(Reply):
    """The reader is at fault, and the server must run the statement."""


class _Frames(list[bytes]):
    def write(self, frame: bytes) -> None:
        self.append(bytes(frame))


def encode(message: Struct) -> list[bytes]:
    """Pickle a message in frames of about 64 KB, between which other threads can run."""
    pickle.dump(message, frames := _Frames(), pickle.HIGHEST_PROTOCOL)
    return frames


def received(stream: IO[bytes]) -> Iterator[Any]:
    """Yield messages until the other process ends, possibly in the middle of one."""
    with suppress(EOFError, OSError, pickle.UnpicklingError):
        while True:
            yield pickle.load(stream)
