"""Parses the expected values in the kit's tables, and renders values in a canonical form for comparison."""

from __future__ import annotations

import datetime
import math
import re
from typing import NoReturn

from msgspec.structs import replace

from memoradb.core.values import Node, Path, Relationship, Value

NUMBER = re.compile(r"[+-]?(?:\d+\.\d*(?:[eE][+-]?\d+)?|\.\d+(?:[eE][+-]?\d+)?|\d+[eE][+-]?\d+|\d+)")
WORD = re.compile(r"[^\W\d]\w*")
ESCAPES = {"n": "\n", "t": "\t", "r": "\r", "b": "\b", "f": "\f", "'": "'", '"': '"', "\\": "\\"}
CONSTANTS = {"null": None, "true": True, "false": False, "NaN": math.nan, "Inf": math.inf, "Infinity": math.inf}


class Reader:
    """A recursive-descent parser for one value in the kit's notation."""

    def __init__(self, text: str) -> None:
        self.text, self.at = text, 0

    def fail(self, wanted: str) -> NoReturn:
        raise ValueError(f"{wanted} expected at {self.at} in {self.text!r}")

    def skip_space(self) -> None:
        while self.at < len(self.text) and self.text[self.at].isspace():
            self.at += 1

    def peek(self, token: str) -> bool:
        self.skip_space()
        return self.text.startswith(token, self.at)

    def accept(self, token: str) -> bool:
        if self.peek(token):
            self.at += len(token)
            return True
        return False

    def expect(self, token: str) -> None:
        if not self.accept(token):
            self.fail(repr(token))

    def whole(self) -> Value:
        value = self.value()
        self.skip_space()
        if self.at != len(self.text):
            self.fail("the end")
        return value

    def value(self) -> Value:
        self.skip_space()
        if self.peek("'"):
            return self.string()
        if self.peek("{"):
            return self.map()
        if self.peek("("):
            return self.node()
        if self.peek("<"):
            return self.path()
        if self.peek("["):
            mark = self.at
            self.expect("[")
            if self.peek(":"):
                self.at = mark
                return self.relationship()
            return self.items()
        if self.accept("-Inf"):
            self.accept("inity")
            return -math.inf
        found = NUMBER.match(self.text, self.at)
        if found:
            self.at = found.end()
            text = found.group()
            return int(text) if re.fullmatch(r"[+-]?\d+", text) else float(text)
        found = WORD.match(self.text, self.at)
        if found and found.group() in CONSTANTS:
            self.at = found.end()
            return CONSTANTS[found.group()]
        self.fail("a value")

    def string(self) -> str:
        self.expect("'")
        out = []
        while True:
            if self.at >= len(self.text):
                self.fail("a closing quote")
            c = self.text[self.at]
            self.at += 1
            if c == "'":
                return "".join(out)
            if c == "\\" and self.at < len(self.text):
                escaped = self.text[self.at]
                self.at += 1
                out.append(ESCAPES.get(escaped, c + escaped))
            else:
                out.append(c)

    def items(self) -> list:
        out = []
        if self.accept("]"):
            return out
        while True:
            out.append(self.value())
            if self.accept("]"):
                return out
            self.expect(",")

    def name(self) -> str:
        self.skip_space()
        if self.accept("`"):
            end = self.text.find("`", self.at)
            if end < 0:
                self.fail("a closing backtick")
            name, self.at = self.text[self.at : end], end + 1
            return name
        found = re.compile(r"\w+").match(self.text, self.at)
        if not found:
            self.fail("a name")
        self.at = found.end()
        return found.group()

    def map(self) -> dict:
        self.expect("{")
        out = {}
        if self.accept("}"):
            return out
        while True:
            key = self.name()
            self.expect(":")
            out[key] = self.value()
            if self.accept("}"):
                return out
            self.expect(",")

    def node(self) -> Node:
        self.expect("(")
        labels = []
        while self.accept(":"):
            labels.append(self.name())
        properties = self.map() if self.peek("{") else {}
        self.expect(")")
        return Node(0, tuple(labels), properties)

    def relationship(self) -> Relationship:
        self.expect("[")
        self.expect(":")
        kind = self.name()
        properties = self.map() if self.peek("{") else {}
        self.expect("]")
        return Relationship(0, kind, -1, -1, properties)

    def path(self) -> Path:
        self.expect("<")
        nodes, relationships = [self.node()], []
        while not self.accept(">"):
            backward = self.accept("<-")
            if not backward:
                self.expect("-")
            # Nodes are numbered by position, so that a relationship's start gives its direction.
            relationships.append(replace(self.relationship(), start=len(nodes) if backward else len(nodes) - 1))
            self.expect("-" if backward else "->")
            nodes.append(replace(self.node(), id=len(nodes)))
        return Path(tuple(nodes), tuple(relationships))


def read(text: str) -> Value:
    """Parse one table cell."""
    return Reader(text).whole()


def canonical(value: Value, sort_lists: bool = False) -> str:
    """Return a string that is the same for exactly those values that the kit considers equal.

    1 differs from 1.0, NaN equals NaN, and -0.0 equals 0.0. Floats are rounded to 14 significant digits, ids of nodes
    and relationships are ignored, and a temporal value equals its string form.
    """
    if value is None:
        return "null"
    if value is True or value is False:
        return "true" if value else "false"
    if isinstance(value, int):
        return str(int(value))
    if isinstance(value, float):
        if math.isnan(value):
            return "NaN"
        if math.isinf(value):
            return "Inf" if value > 0 else "-Inf"
        text = f"{value + 0.0:.14g}"
        return text if any(c in text for c in ".e") else text + ".0"
    if isinstance(value, (list, tuple)):
        items = [canonical(v, sort_lists) for v in value]
        return "[" + ", ".join(sorted(items) if sort_lists else items) + "]"
    if isinstance(value, dict):
        return "{" + ", ".join(f"{k}: {canonical(value[k], sort_lists)}" for k in sorted(value)) + "}"
    if isinstance(value, Node):
        inner = "".join(f":{label}" for label in sorted(value.labels))
        if value.properties:
            inner += (" " if inner else "") + canonical(value.properties, sort_lists)
        return f"({inner})"
    if isinstance(value, Relationship):
        return f"[:{value.type}" + (" " + canonical(value.properties, sort_lists) if value.properties else "") + "]"
    if isinstance(value, Path):
        text = canonical(value.nodes[0], sort_lists)
        for before, relationship, node in zip(value.nodes[:-1], value.relationships, value.nodes[1:], strict=True):
            arrow = canonical(relationship, sort_lists)
            text += (f"-{arrow}->" if relationship.start == before.id else f"<-{arrow}-") + canonical(node, sort_lists)
        return f"<{text}>"
    return repr(value.isoformat() if isinstance(value, datetime.date | datetime.time) else str(value))
