"""Divide the shell's input into statements and commands, line by line and without I/O.

A statement ends at a semicolon. A command ends at a semicolon or with its line, except that the expression of
``:param`` continues while a bracket or a quote is open.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, TypeAlias

from msgspec import Struct

from memoradb.memql.syntax.script import masked

from .shell_parameters import is_expression_form

_CODE: Final = re.compile(r"[^\s;]")
_COMMAND: Final = re.compile(r":[^\s;{]*")
_BARE_COMMAND: Final = re.compile(
    r"(?i)(?:(?P<word>help|quit|exit|begin|commit|rollback)(?:\s+transaction)?|schema\s+await)\s*(?=;|\Z)"
)
"""The commands that need no colon. APOC's format ``neo4j-shell`` writes BEGIN, COMMIT and SCHEMA AWAIT."""

_BLOCK_BOUNDARY: Final = re.compile(r"\s*(?:(?i::begin|:commit|:rollback)|BEGIN|COMMIT|ROLLBACK)[\s;]*")
"""A line that is taken for a command even after an unfinished statement. A bare ``commit`` may be a variable."""

_NAME_AND_VALUE: Final = re.compile(r"(?!//|/\*)[^\s;]+\s+\S")
"""The argument of ``:param NAME VALUE``."""

_ALIASES: Final = {":exit": ":quit", ":q": ":quit", ":params": ":param"}


class Statement(Struct, frozen=True):
    """A statement without its semicolon, and the line and column at which it starts, counted from 1."""

    text: str
    line: int
    column: int


class Command(Struct, frozen=True):
    """A command of the shell. ``word`` is in lower case and starts with a colon."""

    word: str
    argument: str
    line: int


class Unfinished(Struct, frozen=True):
    """Input that lacks its end, and so must not run."""

    message: str
    line: int


Item: TypeAlias = Statement | Command | Unfinished


class _Pending:
    """The lines so far of a statement, or of the argument of ``:param``."""

    def __init__(self, line: int, column: int, *, is_parameter: bool) -> None:
        self.line, self.column, self.is_parameter = line, column, is_parameter
        self.open_brackets = 0
        self.awaits_value = False
        """Whether the code so far ends with the mark that follows a parameter's name."""
        self._texts: list[str] = []

    def add(self, text: str, code: str) -> None:
        """Append a text, given its masked form too."""
        self._texts.append(text)
        self.open_brackets += sum(map(code.count, "([{")) - sum(map(code.count, ")]}"))
        if code.strip():
            self.awaits_value = code.rstrip().endswith(("=>", ":"))

    def item(self) -> Statement | Command:
        text = "".join(self._texts).strip()
        return Command(":param", text, self.line) if self.is_parameter else Statement(text, self.line, self.column)


class InputReader:
    r"""Turns lines into items. Each line is scanned once, however long its statement is.

    >>> reader = InputReader()
    >>> list(reader.read("BEGIN\nRETURN\n1; RETURN 2"))
    [Command(word=':begin', argument='', line=1), Statement(text='RETURN\n1', line=2, column=1)]
    >>> list(reader.finish())
    [Statement(text='RETURN 2', line=3, column=4)]
    """

    def __init__(self) -> None:
        self._line = 0
        self._pending: _Pending | None = None
        self._open_mark = ""
        """The quotation mark or ``/*`` that an earlier line left open."""
        self._last_line_outside = 0
        """The last line that started outside quotes and comments."""

    @property
    def is_pending(self) -> bool:
        """Whether the input so far ends within a statement, a command or a comment."""
        return self._pending is not None or bool(self._open_mark)

    def read(self, text: str) -> Iterator[Item]:
        """Yield the items that one or more whole lines complete."""
        for line in text.split("\n"):
            self._line += 1
            yield from self._read_line(line + "\n")

    def finish(self) -> Iterator[Item]:
        """Yield what is left at the end of a script, whose last statement needs no semicolon."""
        if self._pending is not None:
            yield self._take_pending()
        elif self._open_mark:
            yield Unfinished("A comment is not closed by */.", self._last_line_outside)

    def _read_line(self, text: str) -> Iterator[Item]:
        mark = self._open_mark
        code, self._open_mark = masked(mark + text)
        code = code[len(mark) :]
        if not mark:
            self._last_line_outside = self._line
            if _BLOCK_BOUNDARY.fullmatch(code):
                yield from self._interrupt_pending(code.strip())

        position = 0
        while position < len(text):
            if self._pending is None:
                first = _CODE.search(code, position)
                if first is None:
                    return
                item, position = self._start_item(text, code, first.start())
            else:
                item, position = self._continue_item(text, code, position)
            if item is not None:
                yield item

    def _interrupt_pending(self, boundary: str) -> Iterator[Item]:
        """End what is pending before a block's boundary. A block whose ``:begin`` is swallowed is not atomic."""
        if self._pending is None:
            return
        if self._pending.is_parameter:
            yield self._take_pending()  # its evaluation reports what is missing
        elif self._pending.open_brackets <= 0:  # within brackets, ``:commit`` is a label
            yield Unfinished(f"The statement before `{boundary}` has no semicolon.", self._take_pending().line)

    def _start_item(self, text: str, code: str, start: int) -> tuple[Item | None, int]:
        """Read a command at ``start``, or make the item there pending. Return where to go on."""
        if bare := _BARE_COMMAND.match(code, start):
            if bare["word"] is None:
                return Statement("CALL db.awaitIndexes()", self._line, start + 1), bare.end()
            return Command(_command_word(f":{bare['word']}"), "", self._line), bare.end()

        command = _COMMAND.match(code, start)
        if command is None:
            self._pending = _Pending(self._line, start + 1, is_parameter=False)
            return None, start

        word = _command_word(text[start : command.end()])
        if word == ":auto":  # Neo4j Browser's prefix for a statement that commits by itself, which is the default here
            return None, command.end()
        end = _end_of_item(code, start)
        if word == ":param":
            rest = text[command.end() :].strip()
            if is_expression_form(rest):
                self._pending = _Pending(self._line, start + 1, is_parameter=True)
                return None, command.end()
            if _NAME_AND_VALUE.match(rest):
                # The value of ``:param NAME VALUE`` is the rest of the line, with any quotes, slashes and semicolons.
                self._open_mark = ""
                return Command(word, rest, self._line), len(text)

        if self._open_mark != "/*" and end == len(text):
            self._open_mark = ""  # a stray quote in a command must not swallow the next lines
        without_comment = command.end() + len(code[command.end() : end].rstrip())
        return Command(word, text[command.end() : without_comment].strip(), self._line), end

    def _continue_item(self, text: str, code: str, start: int) -> tuple[Item | None, int]:
        """Add a line from ``start`` to the pending item, up to a semicolon. Return where to go on."""
        assert self._pending is not None
        end = _end_of_item(code, start)
        self._pending.add(text[start:end], code[start:end])
        is_complete = end < len(text)
        if self._pending.is_parameter and not is_complete:
            is_complete = not (self._pending.awaits_value or self._open_mark or self._pending.open_brackets > 0)
        return (self._take_pending() if is_complete else None), end

    def _take_pending(self) -> Statement | Command:
        assert self._pending is not None
        pending, self._pending = self._pending, None
        return pending.item()


def _end_of_item(code: str, start: int) -> int:
    """Return the offset of the next semicolon, or else the length of the line."""
    semicolon = code.find(";", start)
    return len(code) if semicolon < 0 else semicolon


def _command_word(written: str) -> str:
    return _ALIASES.get(written.lower(), written.lower())


def is_complete(text: str) -> bool:
    """Return whether typed text can run, or needs another line."""
    reader = InputReader()
    list(reader.read(text))
    return not reader.is_pending
