"""Match a user's pattern with the cheapest engine that is safe for the subject.

1. ``re``, if even its worst case takes only milliseconds. Its calls cost a tenth of RE2's.
2. RE2, in linear time and without the interpreter lock.
3. ``regex``, for what RE2 lacks (look-around, backreferences), without the lock and with a short timeout.
   It also stands in for RE2 where that is not installed.

A match that is too long for 2 or 3 moves to a child process.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import cached_property, lru_cache
from importlib import import_module
from importlib.util import find_spec
from typing import Any, Final

from ..concurrency.cancellation import check_cancelled
from ..concurrency.pieces import slices, spend
from ..errors import ArgumentError
from .characters import LINE_ENDS
from .cost import backtracking, states
from .literals import required_texts
from .translation import Target, Translation, Untranslatable

STEPS_MAX: Final = 2_000_000
"""Maximum backtracking steps left to ``re``; about 10 ms."""

_VISITS_MAX: Final = 10_000_000
"""Maximum states times characters for a match in this process; 0.1 s in RE2's worst case."""

_STATES_MAX: Final = 20_000
"""Maximum states of a pattern for RE2 and ``regex``, which unroll repetitions while holding the interpreter lock."""

_TEXT_MAX: Final = 200_000
"""Maximum characters in a translation for RE2 and ``regex``, which hold the interpreter lock while they compile it."""

_LINE_ENDS: Final = [code for low, high in LINE_ENDS for code in range(low, high + 1)]
_TIMEOUT_S: Final = 0.05
_SEARCH_TIMEOUTS_S: Final = (0.05, 0.2, 0.8, 3.2)
"""The time for each attempt to find the next match. Between attempts, the statement can be cancelled."""

_SHORT: Final = 100
"""Patterns up to this many characters compile without cancellation checks."""


class Pattern:
    """A compiled regular expression that matches whole strings. Thread-safe."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._fullmatch: Callable[[str], object] | None = None
        """The match of ``re``, unless the pattern needs ``regex``."""
        try:
            translation = Translation(text, Target("re"))
            self.names = translation.names
            """The numbers of the named groups."""
            with _cancellable(translation.text):
                self._tree: Any = import_module("re._parser").parse(translation.text)
                with suppress(re.error):  # a look-behind of variable width
                    compiled = import_module("re._compiler").compile(self._tree)
                    self._fullmatch = None if translation.has_graphemes else compiled.fullmatch
            self._states = states(self._tree)
            if self._fullmatch is None and self._states > _STATES_MAX:
                raise ValueError("too many repetitions")
        except (re.error, RecursionError, OverflowError, ValueError) as error:
            cause = error.msg if isinstance(error, re.error) else error  # its position is that in the translation
            raise ArgumentError(f"Invalid regular expression {text[:1_000]!r}: {cause}.") from None
        self._bounds: dict[int, int] = {}
        self._programs: dict[Target, Any] = {}

    @cached_property
    def required_texts(self) -> list[list[str]]:
        """Lists of texts. A matching subject has one text of each, once its ASCII letters are in lower case."""
        return required_texts(self._tree)

    def matches(self, subject: str) -> bool:
        """Return whether the whole of ``subject`` matches."""
        steps = self._steps(len(subject))
        if steps > STEPS_MAX or self._fullmatch is None:
            return self._matches_unlocked(subject)
        spend(steps >> 6)
        return self._fullmatch(subject) is not None

    def matches_each(self, subjects: Sequence[str]) -> list[bool]:
        """Apply ``matches`` to each subject, without a Python call for each if all are short."""
        steps = self._steps(max(map(len, subjects), default=0))
        if steps > STEPS_MAX or self._fullmatch is None:
            return list(map(self.matches, subjects))
        found: list[bool] = []
        for some in slices(subjects, STEPS_MAX // steps):
            found += map(bool, map(self._fullmatch, some))
        return found

    def search_all(self, subject: str) -> Iterator[Any]:
        """Yield the match objects that Java's ``Matcher.find`` would give, from left to right."""
        program, start = self._program(Target("regex", subject.isascii())), 0
        while start <= len(subject):
            for timeout in _SEARCH_TIMEOUTS_S if program else ():
                check_cancelled()
                with suppress(TimeoutError):
                    found = program.search(subject, start, concurrent=True, timeout=timeout)
                    break
            else:
                raise ArgumentError(f"The regular expression {self._text[:1_000]!r} is too costly to search with.")
            if found is None:
                return
            yield found
            start = found.end() + (found.start() == found.end())

    def _steps(self, length: int) -> int:
        length |= (1 << length.bit_length() >> 3 or 8) - 1  # round up, so that few bounds are computed
        steps = self._bounds.get(length)
        if steps is None:
            steps = self._bounds[length] = sum(backtracking(self._tree, length))
        return steps

    def _matches_unlocked(self, subject: str) -> bool:
        check_cancelled()
        kind = subject.isascii(), bool(subject) and not any(chr(end) in subject for end in _LINE_ENDS)
        is_short = (self._states + 1) * len(subject) <= _VISITS_MAX
        if (linear := self._program(Target("re2", *kind))) is not None:
            if is_short:
                return linear.fullmatch(subject.encode("utf-8", "surrogatepass")) is not None
        elif is_short and (timed := self._program(Target("regex", *kind))) is not None:
            with suppress(TimeoutError):
                return timed.fullmatch(subject, concurrent=True, timeout=_TIMEOUT_S) is not None
        from .process import matches_in_process

        if linear is not None:
            return matches_in_process("re2", linear.pattern, subject)
        target = Target("regex" if self._fullmatch is None else "re")
        return matches_in_process(target.engine, Translation(self._text, target).text, subject)

    def _program(self, target: Target) -> Any:
        """Return the pattern compiled for ``target``, or None if its engine refuses it."""
        if target not in self._programs:
            self._programs[target] = self._compiled(target) if self._states <= _STATES_MAX else None
        return self._programs[target]

    def _compiled(self, target: Target) -> Any:
        if target.engine == "re2" and find_spec("re2") is None:  # it is left out where it would need a compiler
            return None
        engine = import_module(target.engine)
        with suppress(Untranslatable, RecursionError, ValueError, engine.error):
            text = Translation(self._text, target).text
            if len(text) > _TEXT_MAX:
                return None
            if target.engine == "re2":
                options = engine.Options()
                options.log_errors, options.never_capture, options.max_mem = False, True, 1 << 20
                return engine.compile(text, options)
            if target.ascii or self._states * len(text) <= _VISITS_MAX:  # each unrolled class is a copy
                with _cancellable(text):
                    return engine.compile(text, engine.VERSION0, cache_pattern=False)
        return None


@contextmanager
def _cancellable(text: str) -> Generator[None]:
    """Check for cancellation while a library compiles ``text``. Its only hook is the thread's profile function."""
    if len(text) <= _SHORT or sys.getprofile() is not None:
        check_cancelled()
        yield
        return
    sys.setprofile(_on_call)
    try:
        yield
    finally:
        sys.setprofile(None)


def _on_call(frame: Any, event: str, _: object) -> None:
    # Only these modules are known to hold no lock.
    if event == "c_call" and frame.f_globals.get("__name__") in ("re._parser", "re._compiler", "regex._regex_core"):
        spend(16)


_short_patterns: Final = lru_cache(maxsize=256)(Pattern)
_long_patterns: Final = lru_cache(maxsize=4)(Pattern)


def compile_pattern(text: str) -> Pattern:
    """Compile and cache a regular expression; raise ArgumentError if it is invalid."""
    return _short_patterns(text) if len(text) <= 10_000 else _long_patterns(text)
