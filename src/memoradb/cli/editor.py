"""The shell's line editor: completion, colours, and a history of whole statements."""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from prompt_toolkit import PromptSession
from prompt_toolkit.completion import CompleteEvent, Completer, Completion
from prompt_toolkit.document import Document
from prompt_toolkit.formatted_text import StyleAndTextTuples
from prompt_toolkit.formatted_text.utils import split_lines
from prompt_toolkit.history import FileHistory, History, InMemoryHistory
from prompt_toolkit.key_binding import KeyBindings, KeyPressEvent
from prompt_toolkit.lexers import Lexer

from memoradb.memql.syntax.completion import KEYWORDS, Names, complete
from memoradb.memql.syntax.tokens import RESERVED
from memoradb.server.observing.statement_log import loggable

_PIECE: Final = re.compile(
    r"""
    (?P<ansigreen>'(?:[^'\\]|\\.)*'?|"(?:[^"\\]|\\.)*"?)
  | (?P<italic>//[^\n]*|/\*.*?(?:\*/|\Z))
  | (?P<ansicyan>:[^\W\d]\w*)
  | (?P<ansimagenta>\$\w+|\d[\w.]*)
  | `[^`]*`? | \.?\w+ | .
    """,
    re.VERBOSE | re.DOTALL,
)
"""Strings, comments, labels, and numbers or parameters, each named by its style. The lexer rejects unfinished text."""


class Colours(Lexer):
    """Colours MemQL. A word that is not reserved counts as a keyword only in capitals."""

    def lex_document(self, document: Document) -> Callable[[int], StyleAndTextTuples]:
        pieces: StyleAndTextTuples = []
        for piece in _PIECE.finditer(document.text):
            is_keyword = piece[0].upper() in RESERVED or piece[0] in KEYWORDS
            pieces.append(("bold ansiblue" if is_keyword else piece.lastgroup or "", piece[0]))
        return list(split_lines(pieces)).__getitem__


class Completions(Completer):
    """Completes shell commands and the last statement."""

    def __init__(self, commands: Iterable[str], names: Callable[[], Names]) -> None:
        self._commands, self._names = commands, names

    def get_completions(self, document: Document, complete_event: CompleteEvent) -> Iterator[Completion]:
        text = document.text_before_cursor.lstrip()
        if text.startswith(":"):
            length, words = len(text), [command for command in self._commands if command.startswith(text)]
        else:
            length, words = complete(text, self._names())
        return (Completion(word, -length) for word in words if word.isprintable())


def editor(completions: Completions, is_complete: Callable[[str], bool]) -> PromptSession[str]:
    """Return an editor in which Enter submits complete input, and otherwise starts a new line."""
    keys = KeyBindings()

    @keys.add("enter")
    def _(event: KeyPressEvent) -> None:
        buffer = event.current_buffer
        if is_complete(buffer.text):
            buffer.validate_and_handle()
        else:
            buffer.newline(copy_margin=False)

    return PromptSession(
        multiline=True,
        prompt_continuation="  ...> ",
        lexer=Colours(),
        completer=completions,
        complete_while_typing=False,
        history=_history(),
        key_bindings=keys,
        enable_suspend=True,
        enable_open_in_editor=True,
    )


class _FileHistory(FileHistory):
    def store_string(self, string: str) -> None:
        super().store_string(loggable(string))


def _history() -> History:
    with suppress(OSError, RuntimeError):  # the home directory may be read-only or unknown
        path = Path(os.environ.get("XDG_STATE_HOME") or Path.home() / ".local" / "state", "memoradb", "statements")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch(0o600)
        return _FileHistory(str(path))
    return InMemoryHistory()
