"""Write the source of a compiled statement.

The text holds only generated names. Labels, keys, literals and functions are *constants*: arguments of an outer
function that returns the statement's own. So no text of the user's is executed, and statements of one shape share code.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Hashable, Mapping
from contextlib import contextmanager
from functools import lru_cache
from typing import TYPE_CHECKING, Any, Final

from msgspec import Struct

from memoradb.core.values import Value
from memoradb.storage.view import GraphView

from . import effects, searches, support

if TYPE_CHECKING:
    from ..functions.registry import FunctionRegistry
    from ..procedures.registry import ProcedureRegistry

SHAPES_MAX: Final = 1_024
"""The sources whose code is kept."""

NAMES_MAX: Final = 2_000
"""The names in one source. This bounds the time for compiling it, and its size in the cache."""

_GLOBALS: Final = {"support": support, "searches": searches, "effects": effects, **support.SHORT_NAMES}


class Unsupported(Exception):
    """The plan is not compiled. The message completes "because ...", and holds nothing of the user's."""


class Function(Struct, frozen=True):
    """A compiled statement. ``call`` returns its columns and their length."""

    call: Callable[[GraphView, Mapping[str, Value], support.Run], tuple[list[list[Value]], int]]
    source: str
    constants: Mapping[str, object]
    is_brief: bool
    """Its work is bounded, so a run needs no registration or token, and may keep the writer lock."""
    needs_ledger: bool


class Source:
    """The text of one function, while it is written."""

    def __init__(self, functions: FunctionRegistry, procedures: ProcedureRegistry) -> None:
        self.functions, self.procedures = functions, procedures
        self.needs_ledger = False
        """Whether the function does something whose time or memory the budget of rows does not bound."""
        self.searches_vectors = False
        """Whether it searches a vector index. The budget of rows bounds the memory of that, but not its time."""
        self.shuffled: str | None = None
        """The name of a flag that a run sets if some rows may come in another order than in the batch engine."""
        self._constants: dict[str, object] = {}
        self._hoisted: dict[Hashable, str] = {}
        self._head = ["fuel = support.ROWS_MAX"]
        self._lines: list[str] = []
        self._latest_loop = 0, "", ""
        self._depth = 0
        self._names = 0

    def name(self, role: str) -> str:
        """Return a new name, which says what it is for."""
        self._names += 1
        if self._names > NAMES_MAX:
            raise Unsupported("it is too long")
        return f"{role}_{self._names}"

    def constant(self, role: str, value: object) -> str:
        """Return a name for a value of the plan."""
        self._constants[name := self.name(role)] = value
        return name

    def at_start(self, role: str, code: str) -> str:
        """Evaluate ``code`` once, at the start of each run, and return a name for its value."""
        self._head.append(f"{(name := self.name(role))} = {code}")
        return name

    def hoisted(self, role: str, template: str, **constants: Hashable) -> str:
        """Like ``at_start``, but share the name among all uses with the same constants."""
        key = (template, *constants.values())
        if key not in self._hoisted:
            names = {field: self.constant(field, value) for field, value in constants.items()}
            self._hoisted[key] = self.at_start(role, template.format(**names))
        return self._hoisted[key]

    def line(self, text: str) -> None:
        """Write a statement."""
        self._lines.append("    " * self._depth + text)

    def let(self, role: str, code: str) -> str:
        """Evaluate ``code`` here, and return a name for its value."""
        if code.isidentifier():
            return code
        self.line(f"{(name := self.name(role))} = {code}")
        return name

    def enter(self, header: str) -> None:
        """Open a loop or a condition, and stay inside it until the enclosing ``block`` ends."""
        self.line(f"{header}:")
        self._depth += 1

    def enter_loop(self, targets: str, items: str) -> None:
        """Open a loop, like ``enter``."""
        self.enter(f"for {targets} in {items}")
        self._latest_loop = len(self._lines), targets, items

    def collect(self, lists: Mapping[str, str]) -> None:
        """End a block by appending a value to each named list. A loop that would only copy its items is left out."""
        lines, targets, items = self._latest_loop
        if lines == len(self._lines) and list(lists.values()) == [targets]:
            self._lines.pop()
            self._depth -= 1
            self.line(f"{next(iter(lists))}.extend({items})")
            return
        for name, code in lists.items():
            self.line(f"{name}.append({code})")

    def give_up_if(self, condition: str) -> None:
        """Leave the run to the batch engine if ``condition`` holds."""
        self.line(f"if {condition}: raise GiveUp")

    def spend(self, rows: str) -> None:
        """Charge some rows to the budget."""
        self.give_up_if(f"(fuel := fuel - {rows}) < 0")

    @contextmanager
    def block(self) -> Generator[None]:
        """Close, at the end, all that was entered inside."""
        depth = self._depth
        yield
        self._depth = depth

    @contextmanager
    def function(self, role: str) -> Generator[str]:
        """Define an inner function: loops that an expression can call, and that ``return`` leaves all at once."""
        with self.block():
            self.enter(f"def {(name := self.name(role))}()")
            self.line("nonlocal fuel")
            yield name

    def finished(self) -> Function:
        """Compile the text, and bind its constants."""
        body = "".join(f"        {line}\n" for line in (*self._head, *self._lines))
        text = f"def bind({', '.join(self._constants)}):\n    def statement(view, parameters, run):\n{body}"
        text += "    return statement\n"
        try:
            bind = _binder(text)
        except (SyntaxError, MemoryError):  # Python allows 20 nested loops, 100 indents and 200 brackets
            raise Unsupported("it is nested too deeply") from None
        call, is_brief = bind(*self._constants.values()), not (self.needs_ledger or self.searches_vectors)
        return Function(call, text, self._constants, is_brief, self.needs_ledger)


@lru_cache(SHAPES_MAX)
def _binder(text: str) -> Callable[..., Any]:
    defined: dict[str, Any] = {}
    exec(compile(text, "<compiled statement>", "exec"), _GLOBALS, defined)
    return defined["bind"]
