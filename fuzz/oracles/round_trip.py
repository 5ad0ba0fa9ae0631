"""Round-trip oracles for the statement printer and the value encoding."""

from __future__ import annotations

from typing import Any

from memoradb.core.encoding.serde import decode, encode
from memoradb.memql.syntax.parser import parse
from memoradb.memql.syntax.printer import print_statement

from ..strategies.values import text_of
from .agreement import Finding
from .engine import Prepared


def printed(prepared: Prepared) -> Finding | None:
    """Check that printing and reparsing a statement gives the same syntax tree."""
    if prepared.statement is None:
        return None
    text = print_statement(prepared.statement)
    again = parse(text)
    if repr(again) == repr(prepared.statement):
        return None
    return Finding(
        "print", f"Printed and parsed it is another statement:\n{text}", repr(prepared.statement), repr(again)
    )


def encoded(value: Any) -> Finding | None:
    """Check that encoding and decoding a value preserves both its bytes and its literal form."""
    stored = encode(value)
    again = decode(stored)
    if encode(again) == stored and text_of(again) == text_of(value):
        return None
    return Finding("encode", "A value does not survive encoding.", text_of(value), text_of(again))
