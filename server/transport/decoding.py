"""Decode JSON and MessagePack in pieces, so that other threads run in between and the work can be cancelled.

msgspec decodes each run of neighbouring elements that fits a window. An element that does not fit is entered and split
in the same way. The result equals that of a single call of msgspec.
"""

from __future__ import annotations

import codecs
import re
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final

import msgspec

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.limits import QUERY_TIMEOUT_MS
from memoradb.core.ram.garbage import free_unshared

from .traffic import SMALL_BYTES, no_room

ON_LOOP_BYTES: Final = 16 << 10
"""Messages of up to this many bytes are decoded on the event loop, and longer ones in a worker."""

WINDOW_BYTES: Final = SMALL_BYTES
"""Maximum bytes per call of msgspec: about 2 ms for the densest input."""

SKIMMED_BYTES_MIN: Final = 512 << 10
"""Bytes above which decoding takes long enough to look for the request's time limit first."""

FREED_BYTES_MIN: Final = 2 << 20
"""Bytes from which a message can hold so many values that freeing them at once would hold up other threads."""

FREED_EVERY_MS: Final = 100
"""Interval at which the containers of such a message are inspected, to free those that its request has dropped."""

MALFORMED: Final = (msgspec.MsgspecError, UnicodeDecodeError, RecursionError)
"""What decoding raises for bad input."""


def decode_json(data: bytes) -> Any:
    """Decode JSON. Integers beyond 64 bits stay integers."""
    return msgspec.json.decode(data) if len(data) <= WINDOW_BYTES else _Json(data).whole()


def decode_msgpack(data: bytes | memoryview, decoder: msgspec.msgpack.Decoder[Any]) -> Any:
    """Decode MessagePack like ``decoder``, which must be untyped and have an ``ext_hook``."""
    return decoder.decode(data) if len(data) <= WINDOW_BYTES else _MessagePack(data, decoder).whole()


def _free(containers: list[Any]) -> None:
    """Free containers in steps once they are unused. Those that outlive a statement's time limit are left alone."""
    for _ in range(QUERY_TIMEOUT_MS // FREED_EVERY_MS):
        time.sleep(FREED_EVERY_MS / 1000)
        free_unshared(containers)
        if not containers:
            return


class _Reader:
    _fill: Callable[..., Any]
    value: Callable[..., Any]

    def __init__(self, data: bytes | memoryview) -> None:
        self._data = memoryview(data)
        self._at = 0
        self._large: list[Any] = []
        """The containers longer than a window, each before the one that holds it."""

    def whole(self) -> Any:
        try:
            found = self.value()
        except MemoryError:
            raise no_room() from None
        finally:
            if self._large and self._at >= FREED_BYTES_MIN:
                with suppress(RuntimeError):  # no thread can be started
                    threading.Thread(target=_free, args=(self._large,), name="memoradb-free", daemon=True).start()
        if self._at < len(self._data):
            raise self._malformed("trailing characters")
        return found

    def _container(self, found: Any, *details: Any) -> Any:
        start = self._at
        try:
            return self._fill(found, *details)
        finally:
            if self._at - start > WINDOW_BYTES:
                self._large.append(found)

    def _take(self, size: int) -> memoryview:
        self._at += size
        if self._at > len(self._data):
            raise msgspec.DecodeError("Input data was truncated")
        return self._data[self._at - size : self._at]

    def _malformed(self, why: str) -> msgspec.DecodeError:
        return msgspec.DecodeError(f"{why} (byte {self._at})")


_SPACE: Final = re.compile(rb"[ \t\r\n]{1,65536}")
_SCALAR: Final = re.compile(rb"[-+.\w]{1,65536}")
# Ends neither inside a character, nor inside an escape, nor between the halves of a surrogate pair.
_TEXT: Final = re.compile(rb'(?:[^"\\]{1,64}[\x80-\xbf]{0,3}|\\u[dD][89abAB]..\\u....|\\u....|\\.){1,2048}')
_NESTING: Final = bytes(1 if byte in b"[{" else 255 if byte in b"]}" else 0 for byte in range(256))


def _whole_elements(window: bytes) -> int:
    """Return the bytes taken by the complete elements at the start of ``window``, which is inside a JSON container."""
    if b"\\" in window:
        window = window.replace(b"\\\\", b"__").replace(b'\\"', b"__")
    if not any(mark in window for mark in b'"[]{}'):
        return max(0, window.rfind(b","))
    import numpy as np  # only now, since clients load this module

    codes = np.frombuffer(window, np.uint8)
    outside = ~np.logical_xor.accumulate(codes == ord('"'))
    depth = (np.frombuffer(window.translate(_NESTING), np.int8) * outside).cumsum(dtype=np.int32)
    if (closed := (depth < 0).tobytes().find(1)) >= 0:
        return closed
    return max(0, ((codes == ord(",")) & outside & (depth == 0)).tobytes().rfind(1))


class _Json(_Reader):
    def value(self) -> Any:
        if self._skip(b"["):
            found = self._container([], b"[", b"]")
        elif self._skip(b"{"):
            found = self._container({}, b"{", b"}")
        elif self._skip(b'"'):
            found = self._text()
        elif scalar := self._match(_SCALAR):
            found = msgspec.json.decode(scalar)
        else:
            raise self._malformed("expected a value")
        self._skip_space()
        return found

    def _fill(self, found: Any, opening: bytes, closing: bytes) -> Any:
        if self._skip(closing):
            return found
        window = 64  # starts small, or deep nesting would scan the same bytes once per level
        while True:
            check_cancelled()
            self._skip_space()
            window = min(4 * window, WINDOW_BYTES)
            if size := _whole_elements(bytes(self._data[self._at : self._at + window])):
                run = msgspec.json.decode(opening + self._take(size) + closing)
            elif opening == b"[":
                run = [self.value()]
            else:
                self._expect(b'"')
                key = self._text()
                self._expect(b":")
                run = {key: self.value()}
            (found.extend if opening == b"[" else found.update)(run)
            if self._skip(closing):
                return found
            self._expect(b",")

    def _text(self) -> str:
        parts = []
        while part := self._match(_TEXT):
            parts.append(msgspec.json.decode(b'"%b"' % part))
        self._expect(b'"')
        return "".join(parts)

    def _match(self, pattern: re.Pattern[bytes]) -> memoryview | None:
        check_cancelled()
        found = pattern.match(self._data, self._at)
        return None if found is None else self._take(found.end() - self._at)

    def _skip_space(self) -> None:
        while self._match(_SPACE):
            pass

    def _skip(self, mark: bytes) -> bool:
        self._skip_space()
        is_there = self._data[self._at : self._at + 1] == mark
        self._at += is_there
        return is_there

    def _expect(self, mark: bytes) -> None:
        if not self._skip(mark):
            raise self._malformed(f"expected '{mark.decode()}'")


_skipper: Final = msgspec.msgpack.Decoder(msgspec.Raw)
_TRAILING: Final = re.compile(r"trailing characters \(byte (\d+)\)")
_SIZED: Final = {
    first + step: (kind, width)
    for kind, first, widths in (
        ("bytes", 0xC4, (1, 2, 4)),
        ("extension", 0xC7, (1, 2, 4)),
        ("text", 0xD9, (1, 2, 4)),
        ("list", 0xDC, (2, 4)),
        ("map", 0xDE, (2, 4)),
    )
    for step, width in enumerate(widths)
}
"""The kind of value and the bytes of its length, by MessagePack's first byte."""


def _first_value(data: bytes) -> int:
    """Return the bytes of the first MessagePack value, or 0 if it is incomplete or malformed."""
    try:
        return len(_skipper.decode(data))
    except msgspec.DecodeError as error:
        # msgspec has no streaming interface, and tells where a value ends only here.
        found = _TRAILING.search(str(error))
        return int(found[1]) if found else 0


class _MessagePack(_Reader):
    def __init__(self, data: bytes | memoryview, decoder: msgspec.msgpack.Decoder[Any]) -> None:
        super().__init__(data)
        self._decoder: Any = decoder

    def value(self) -> Any:
        if (run := self._run(b"\x91")) is not None:
            return run[0]
        first = self._take(1)[0]
        if 0x80 <= first < 0xA0:
            return self._container({} if first < 0x90 else [], first & 15)
        if first not in _SIZED:
            raise self._malformed("invalid or truncated value")
        kind, width = _SIZED[first]
        size = int.from_bytes(self._take(width))
        if kind == "extension":
            return self._decoder.ext_hook(self._take(1)[0], self._take(size))
        if kind in ("list", "map"):
            return self._container({} if kind == "map" else [], size)
        parts = (self._part(min(left, WINDOW_BYTES)) for left in range(size, 0, -WINDOW_BYTES))
        return b"".join(parts) if kind == "bytes" else "".join(codecs.iterdecode(parts, "utf-8"))

    def _part(self, size: int) -> bytes:
        check_cancelled()
        return bytes(self._take(size))

    def _run(self, header: bytes) -> Any:
        """Decode the next elements as the container that ``header`` begins. Return None if they exceed the window."""
        check_cancelled()
        window = header + self._data[self._at : self._at + WINDOW_BYTES]
        if not (size := _first_value(window)):
            return None
        self._at += size - len(header)
        return self._decode(window[:size])

    def _decode(self, run: bytes) -> Any:
        return self._decoder.decode(run)

    def _fill(self, found: Any, left: int) -> Any:
        is_map, count = type(found) is dict, 1
        while left:
            count, start = min(count, left), self._at
            run = self._run((b"\xdf" if is_map else b"\xdd") + count.to_bytes(4))
            if run is None and count > 1:
                count //= 2
                continue
            if run is None:
                try:
                    run = {self.value(): self.value()} if is_map else [self.value()]
                except TypeError:
                    raise self._malformed("invalid key") from None
            (found.update if is_map else found.extend)(run)
            left -= count
            if 2 * (self._at - start) < WINDOW_BYTES:
                count *= 2
        return found


class _Skimmer(_MessagePack):
    """Steps over values without building them."""

    def _decode(self, run: bytes) -> Any:
        return [run[1:]] if run[0] == 0x91 else ()

    def _container(self, found: Any, *details: Any) -> None:
        self._fill([], details[0] * (2 if type(found) is dict else 1))

    def fields(self) -> dict[Any, Any]:
        first, found = self._take(1)[0], {}
        for _ in range(first & 15 if first >> 4 == 8 else 0):
            key, value = self._short(), self._short()
            if type(key) is str:
                found[key] = value
        return found

    def _short(self) -> Any:
        if run := self._run(b"\x91"):
            return self._decoder.decode(run[0])
        self.value()
        return None


def short_fields(data: bytes | memoryview) -> dict[str, Any]:
    """Skim a long MessagePack map of up to 15 fields. Values longer than a window, and extensions, become None."""
    if len(data) > SKIMMED_BYTES_MIN:
        with suppress(*MALFORMED):
            return _Skimmer(data, msgspec.msgpack.Decoder(ext_hook=lambda _code, _data: None)).fields()
    return {}
