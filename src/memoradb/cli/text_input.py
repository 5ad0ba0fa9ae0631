"""Read the text that a person pipes into a command, or names as its argument."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from functools import partial
from io import DEFAULT_BUFFER_SIZE, BufferedIOBase
from pathlib import Path
from typing import Final, cast

import click

from memoradb.core.text.text_files import Decoder, Undecodable, decode

_STANDARD_INPUT: Final = "Standard input"


def read_text(path: str) -> str:
    """Return the text of a file, or of standard input for ``-``. Raise ``click.UsageError`` if that fails."""
    try:
        if path == "-":
            return decode(sys.stdin.buffer.read(), _STANDARD_INPUT)
        return decode(Path(path).read_bytes(), path)
    except OSError as error:
        raise click.UsageError(f"Cannot read {path!r}: {error.strerror}.") from None
    except Undecodable as error:
        raise click.UsageError(error.explanation) from None


def piped_lines() -> Iterator[str]:
    """Yield the lines of standard input as they arrive, without their ends. Raise ``Undecodable`` at a fault."""
    pipe = cast("BufferedIOBase", sys.stdin.buffer)
    started: list[str] = []
    for piece in Decoder(_STANDARD_INPUT).pieces(iter(partial(pipe.read1, DEFAULT_BUFFER_SIZE), b"")):
        *ends, rest = piece.split("\n")
        for end in ends:
            yield "".join((*started, end)).removesuffix("\r")
            started.clear()
        started.append(rest)
    if last := "".join(started):
        yield last
