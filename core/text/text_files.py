"""Turn the bytes of a file or pipe that a person supplies into text.

UTF-8, UTF-16 and UTF-32 show in the first bytes. A code page does not, and a wrong guess stores garbled text, so such a
file is refused unless its encoding is named.
"""

from __future__ import annotations

import codecs
import json
import re
from collections.abc import Iterable, Iterator
from itertools import chain
from typing import Final

from ..errors import ArgumentError

_MARKED: Final = ("utf-8-sig", "utf-16", "utf-32")
"""The encodings that ``encoding_of`` gives for a byte order mark."""
_HEAD_BYTES: Final = 4
"""Bytes that ``encoding_of`` looks at."""
_BINARY: Final = re.compile(r'PK\x03\x04|[^\r\n"\0]{0,1000}[\r\n]?\0++(?!\Z)')
"""A ZIP archive, or zeros in the first line. Zeros at the very end are what a crash can leave in a text."""
_WORD_BYTES: Final = 20
"""Bytes that a message shows at most on each side of an invalid one."""
_CODE_PAGES: Final = {
    "cp1252": "Western",
    "cp1250": "Central European",
    "cp1254": "Turkish",
    "cp1251": "Cyrillic",
    "mac-roman": "old Mac",
    "cp850": "DOS",
    "cp932": "Japanese",
    "gbk": "Chinese",
    "cp949": "Korean",
}
"""The encodings in which a message shows a word. Several may agree on it and differ on others, so each has a label."""


class Undecodable(ArgumentError):
    """A file is not text, or is not Unicode and has no named encoding."""

    @property
    def explanation(self) -> str:
        """The cause and the way out, for callers that report it in another form."""
        return f"{self.message} {self.hint}"


def encoding_of(head: bytes) -> str:
    """Return the kind of Unicode that the first bytes of a text show, and otherwise UTF-8."""
    return json.detect_encoding(head)


def decode(data: bytes, name: str, *, is_secret: bool = False) -> str:
    """Return the text of a whole file, or raise ``Undecodable``.

    >>> decode("Doğan".encode("utf-16"), "a.txt")
    'Doğan'
    """
    return "".join(Decoder(name, is_secret=is_secret).pieces([data]))


def decode_leniently(data: bytes) -> str:
    """Decode with U+FFFD for what is invalid. This is for a program's output, and for a first look at a file."""
    return data.decode(encoding_of(data), "replace")


def check_encoding(name: str) -> None:
    """Raise ``ArgumentError`` unless a name is that of a character encoding."""
    try:
        "a".encode(name).decode(name, "replace")  # also rejects codecs such as Base64 and IDNA
    except LookupError, ValueError:
        hint = "Name one such as cp1252, cp1251, gbk or shift_jis."
        raise ArgumentError(f"There is no character encoding {name!r}.", hint=hint) from None


def not_utf8(data: bytes) -> str:
    """Say which word is the first that is not UTF-8.

    >>> not_utf8("1,Doğan,Muğla".encode("cp1254"))
    "not UTF-8 at 'Do\ufffdan'"
    """
    return f"not UTF-8 at {_invalid_word(data).decode(errors='replace')!r}"


def not_text(name: str) -> Undecodable:
    """Build the error for a binary file."""
    message = f"{name} is not text in a known encoding; it may be a spreadsheet or an archive."
    return Undecodable(message, hint="Unpack it, or save it as text in UTF-8 without NUL bytes.")


class Decoder:
    """Decodes one file in pieces.

    Args:
        name: what messages call the file.
        named: its encoding unless it is Unicode, that is, unless it has a byte order mark or is UTF-8 beyond ASCII.
            One name thus serves a folder with files of both kinds.
        errors: the handler for invalid bytes, as for ``bytes.decode``.
        naming: how the person can name an encoding, such as "pass --encoding". Empty if they cannot.
        is_secret: whether messages must not quote the file.
    """

    def __init__(
        self, name: str, named: str | None = None, *, errors: str = "strict", naming: str = "", is_secret: bool = False
    ) -> None:
        if named is not None:
            check_encoding(named)
        self._name = name
        self._named = named
        self._errors = errors
        self._naming = naming
        self._is_secret = is_secret
        self._line = 0
        """The line at which the next piece starts, or 0 before the first."""
        self._tail = ""
        """The end of the text so far, where a word that fails may have begun."""
        self.encoding = "utf-8"
        """The encoding of the latest piece. It is final once a piece has more than ASCII."""

    def pieces(self, chunks: Iterable[bytes]) -> Iterator[str]:
        """Yield the text of the chunks as they arrive, at least one piece. Raise ``Undecodable`` at a fault."""
        rest = filter(None, chunks)
        head = b""
        while len(head) < _HEAD_BYTES and (chunk := next(rest, b"")):
            head += chunk
        self.encoding = encoding_of(head)
        named = None if self.encoding in _MARKED else self._named
        decoder = self._begin(named or self.encoding)
        if named:
            while head and head.isascii():
                yield self._decode(decoder, head)
                head = next(rest, b"")
            head += next(rest, b"")  # the first character beyond ASCII may go on there
            if _is_utf8_beyond_ascii(head):
                decoder = self._begin("utf-8")
        for chunk in chain([head], rest):
            yield self._decode(decoder, chunk)
        yield self._decode(decoder, b"")

    def _begin(self, encoding: str) -> codecs.IncrementalDecoder:
        self.encoding = encoding
        return codecs.getincrementaldecoder(encoding)(self._errors)

    def _decode(self, decoder: codecs.IncrementalDecoder, chunk: bytes) -> str:
        try:
            text = decoder.decode(chunk, final=not chunk)
        except UnicodeError as error:
            raise self._refusal(error) from None
        if not self._line and _BINARY.match(text):
            raise not_text(self._name)
        self._line = (self._line or 1) + text.count("\n")
        self._tail = (self._tail + text[-_WORD_BYTES:])[-_WORD_BYTES:]
        return text

    def _refusal(self, error: UnicodeError) -> Undecodable:
        data: bytes = getattr(error, "object", b"")
        if not self._line and self.encoding not in _MARKED and b"\0" in data.rstrip(b"\0"):
            return not_text(self._name)
        hint = "Save it as UTF-8"
        if not (isinstance(error, UnicodeDecodeError) and error.encoding == "utf-8"):
            reason = getattr(error, "reason", error)
            return Undecodable(f"{self._name} is not in the encoding {self.encoding}: {reason}.", hint=f"{hint}.")
        line = (self._line or 1) + data.count(b"\n", 0, error.start)
        data = self._tail.encode() + data
        cause = "not UTF-8" if self._is_secret else not_utf8(data)
        if self._naming:
            hint += f", or {self._naming}: {_readings(_invalid_word(data))}"
            if not data.decode(errors="ignore").isascii():
                hint += ". If it is UTF-8 with some damage, utf-8 reads the rest"
        return Undecodable(f"{self._name}, line {line}: the text is {cause}.", hint=f"{hint}.")


def _is_utf8_beyond_ascii(start: bytes) -> bool:
    try:
        return not codecs.getincrementaldecoder("utf-8")().decode(start).isascii()
    except UnicodeDecodeError:
        return False


def _invalid_word(data: bytes) -> bytes:
    try:
        data.decode()
    except UnicodeDecodeError as error:
        backwards = data[max(0, error.start - _WORD_BYTES) : error.start][::-1]
        return _word_at(backwards)[::-1] + _word_at(data[error.start : error.start + _WORD_BYTES])
    return b""


def _word_at(start: bytes) -> bytes:
    return re.split(rb"[^A-Za-z\x80-\xff]", start)[0]


def _readings(word: bytes) -> str:
    return ", ".join(f"{name} gives {word.decode(name, 'replace')!r} ({label})" for name, label in _CODE_PAGES.items())
