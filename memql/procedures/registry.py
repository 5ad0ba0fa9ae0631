"""Procedure signatures, invocation and the per-database registry."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from functools import cache
from itertools import islice
from types import NoneType
from typing import TYPE_CHECKING, Any, Final, Literal, TypeAlias, TypeVar

import numpy as np
from msgspec import Struct, structs

from memoradb.core.caller import Action
from memoradb.core.concurrency import sections
from memoradb.core.errors import (
    ConfigurationError,
    ConstraintError,
    LimitError,
    MemoraDBError,
    MemQLError,
    ProcedureError,
)
from memoradb.core.ram.footprint import value_bytes
from memoradb.core.semantics import type_name
from memoradb.core.values import INTEGER_MAX, Node, NodeRef, Relationship, RelationshipRef, Value
from memoradb.storage.view import Element, GraphView

from ..disclosure import Disclosure
from ..exec.runtime.calls import Answers, Batching, Table
from ..functions.registry import FAMILIES, family_of, load_family, wrong_argument
from ..past import CatchUp
from ..types import Type

if TYPE_CHECKING:
    from ..exec.runtime.context import Context

_T = TypeVar("_T")

_TYPES: Final = {
    "ANY": Type.ANY,
    "BOOLEAN": Type.BOOLEAN,
    "INTEGER": Type.INTEGER,
    "FLOAT": Type.NUMBER,
    "NUMBER": Type.NUMBER,
    "STRING": Type.STRING,
    "BYTES": Type.BYTES,
    "MAP": Type.MAP,
    "LIST": Type.LIST,
    "NODE": Type.NODE,
    "RELATIONSHIP": Type.RELATIONSHIP,
    "PATH": Type.PATH,
    "DATE": Type.DATE,
    "TIME": Type.TIME,
    "LOCALTIME": Type.LOCAL_TIME,
    "DATETIME": Type.DATETIME,
    "LOCALDATETIME": Type.LOCAL_DATETIME,
    "DURATION": Type.DURATION,
    "POINT": Type.POINT,
    "VECTOR": Type.VECTOR | Type.LIST,
}


@cache
def parse_type(text: str) -> Type:
    """Parse a signature type such as ``"INTEGER?"``. A trailing question mark makes it nullable.

    >>> parse_type("STRING?") == Type.STRING | Type.NULL
    True
    """
    plain = text.strip().upper()
    nullable = plain.endswith("?")
    plain = plain.rstrip("?").strip()
    plain = re.sub(r"^LIST\b.*", "LIST", plain)
    if plain not in _TYPES:
        raise ConfigurationError(f"`{text}` is no type of a procedure's signature.")
    return _TYPES[plain] | Type.NULL if nullable else _TYPES[plain] & ~Type.NULL if plain != "ANY" else Type.ANY


_NAMED: Final = {
    "FLOAT": Type.FLOAT,
    "VIRTUAL NODE": Type.NODE,
    "VIRTUAL RELATIONSHIP": Type.RELATIONSHIP,
    "ZONED TIME": Type.TIME,
    "LOCAL TIME": Type.LOCAL_TIME,
    "ZONED DATETIME": Type.DATETIME,
    "LOCAL DATETIME": Type.LOCAL_DATETIME,
}


def fits(value: Value, type: Type) -> bool:
    """Return whether the non-null ``value`` conforms to ``type``.

    The binder checks literals; this check covers arguments whose type is known only at run time.

    >>> fits("a", Type.INTEGER), fits([1], Type.LIST), fits(2, Type.NUMBER)
    (False, True, True)
    """
    return _name_fits(type_name(value), type)


@cache
def _name_fits(name: str, type: Type) -> bool:
    kind = _NAMED.get(name) or _TYPES.get(name, Type.ANY)
    return bool(kind & type & ~Type.NULL)


class Field(Struct, frozen=True):
    """A named, typed input or output."""

    name: str
    type_text: str
    type: Type
    exact: frozenset[object] = frozenset()
    """Common Python classes whose values fit as they are. Testing the flags of ``type`` is slow."""


@cache
def _exact_classes(text: str) -> frozenset[object]:
    classes = {Type.NULL: NoneType, Type.STRING: str, Type.LIST: list, Type.MAP: dict}
    return frozenset(kind for flag, kind in classes.items() if flag in parse_type(text))


ProcedureMode: TypeAlias = Literal["READ", "WRITE", "DEFAULT"]

MODES: Final = ("READ", "WRITE", "DEFAULT")

UNDECLARED: Final = "DEFAULT"
"""The mode of a procedure that does not declare whether it writes."""


_CHECKED_ROWS: Final = 128
"""The number of rows that a procedure yields between checks of the statement's limits."""


def _gathered(rows: Iterable[dict[str, Any]], context: Context) -> list[dict[str, Any]]:
    """Return a procedure's rows as a list, within the statement's time and memory limits."""
    rest = iter(rows)
    out = list(islice(rest, _CHECKED_ROWS))
    if len(out) < _CHECKED_ROWS:
        return out
    with context.held() as memory:
        while some := list(islice(rest, _CHECKED_ROWS)):
            context.check()
            memory.add(len(some) * value_bytes(some[0]))
            out += some
    return out


class Procedure(Struct, frozen=True):
    """A procedure's signature and implementation.

    ``function`` takes the argument values, preceded by the context if ``wants_context`` is set. ``mode`` (``READ``,
    ``WRITE`` or ``DEFAULT``) determines what its nested statements may do; see ``memql.nested``.
    """

    name: str
    inputs: tuple[Field, ...]
    outputs: tuple[Field, ...]
    function: Callable[..., Any]
    mode: str = "READ"
    description: str = ""
    wants_context: bool = False
    optional: int = 0
    """The number of trailing inputs that may be omitted."""
    stages: Callable[[GraphView], Iterable[tuple[str, str]]] | None = None
    """Returns the names and descriptions that EXPLAIN lists below a call. ``Profile.stopwatch`` measures them."""
    action: Action = Action.READ
    """What a call needs to be allowed, apart from the writes of its ``mode``."""
    commits: bool = False
    """Whether it commits in batches through ``Context.commit``, where the statement has no other writes."""
    further: tuple[str, ...] = ()
    """Keys of its rows that are no outputs. The SHOW command that calls it has them as columns for YIELD."""
    awaits_purge: bool = False
    """Whether it may wait for a purge, and never reads the view of its statement."""
    catch_up: CatchUp = CatchUp.AT_FIRST
    batching: Batching | None = None
    """A faster way to make the calls of many rows."""
    can_restart: bool = False
    """Whether it only searches its statement's view for elements and scores, and announces waits by ``before_wait``."""
    is_vector_search: bool = False
    """Whether it takes an index, a count and a vector, and yields the hits of the view's ``vector_search``."""
    is_user_defined: bool = False
    is_internal: bool = False
    """Whether SHOW PROCEDURES, completion and suggestions leave it out. It can be called like any other."""
    direct: Callable[..., object] | None = None
    """For a procedure that only reads: a twin of ``function`` that returns Python objects in place of rows.

    It charges them to the context, and keeps no reference to them. See ``Options.is_direct``.
    """

    @property
    def is_void(self) -> bool:
        """Whether the procedure has no outputs and is called only for its side effects."""
        return not self.outputs

    @property
    def signature(self) -> str:
        """The signature, formatted as ``name(inputs) :: (outputs)``."""
        inputs = ", ".join(f"{f.name} :: {f.type_text}" for f in self.inputs)
        outputs = ", ".join(f"{f.name} :: {f.type_text}" for f in self.outputs)
        return f"{self.name}({inputs}) :: ({outputs})"

    def call(self, arguments: Sequence[Value], context: Context) -> list[dict[str, Value]] | Table:
        """Check the arguments, call the procedure and return its rows, keyed by output name.

        Element references in the arguments are materialised unless ``wants_context`` is set.
        """
        if self.action is not Action.READ:
            self._authorize(context)
        return self._as_running(self._run, self.checked(arguments), context)

    def call_directly(self, arguments: Sequence[Value], context: Context) -> object:
        """Like ``call``, but return what ``direct`` does."""
        if self.action is not Action.READ:
            self._authorize(context)
        return self._as_running(self._run_directly, self.checked(arguments), context)

    def checked(self, arguments: Sequence[Value]) -> list[Value]:
        """Return the arguments as the function takes them; raise TypeMismatch if one does not fit the signature."""
        pairs = zip(self.inputs, arguments)  # noqa: B905 - optional ones may be missing
        return [value if type(value) in field.exact else self._coerced(field, value) for field, value in pairs]

    def call_many(self, piece: Sequence[Any], context: Context) -> Answers | None:
        """Make the calls of a piece of ``batching``; return None if they must be made one by one."""
        batching = self.batching
        assert batching is not None and self.action is Action.READ
        try:
            return self._as_running(lambda rows, context: batching.call(context, rows), piece, context)
        except MemQLError, ConstraintError, LimitError:
            return None  # single calls tell which row fails first, if any does

    def _as_running(self, run: Callable[[Any, Context], _T], arguments: Sequence[Any], context: Context) -> _T:
        """Call ``run`` while nested statements count as this procedure's."""
        if context.engine is None:
            return run(arguments, context)
        running = context.engine.running
        outer, running.context, context.procedure = running.context, context, self
        try:
            return run(arguments, context)
        finally:
            running.context, context.procedure = outer, None

    def _authorize(self, context: Context) -> None:
        if error := context.refusal(self.action):
            error.phase = error.phase and "runtime"
            raise error
        # A rollback could not undo these, and they may need the writer lock.
        if self.action in (Action.OPERATE_CLUSTER, Action.BACK_UP) and context.overlay is not None:
            raise MemQLError(
                f"A statement that calls `{self.name}` cannot write or be part of a transaction.",
                phase="runtime",
                code="Neo.ClientError.Statement.AccessMode",
                gqlstatus="25G02",
            )

    def _run(self, arguments: Sequence[Value], context: Context) -> list[dict[str, Value]] | Table:
        if self.wants_context:
            found = self.function(context, *arguments)
            return found if type(found) is Table else _gathered(found, context)
        from ..exec.runtime.materialise import value_of

        plain = [value_of(v, (context.own or context).view) for v in arguments]

        def call() -> list[dict[str, Value]] | Table:
            rows = self.function(*plain)
            if rows is None or self.is_void:
                return []
            return _gathered(self._checked_rows(rows, context), context)  # a generator runs only now

        try:
            return sections.outside(call)
        except MemoraDBError:
            raise
        except Exception as error:
            raise ProcedureError(
                f"Procedure `{self.name}` failed: {type(error).__name__}: {error}",
                phase="runtime",
                code="Neo.ClientError.Procedure.ProcedureCallFailed",
                detail="ProcedureCallFailed",
            ) from error

    def _run_directly(self, arguments: Sequence[Value], context: Context) -> object:
        assert self.direct is not None
        return self.direct(context, *arguments)

    def _checked_rows(self, rows: Iterable[dict[str, Any]], context: Context) -> Iterator[dict[str, Value]]:
        """Copy each row before asking for the next, for which a generator may use the same map or list."""
        from ..parameters import normalise

        for row in rows:
            missing = [f.name for f in self.outputs if f.name not in row]
            if missing:
                raise ProcedureError(f"Procedure `{self.name}` left out `{missing[0]}`.", phase="runtime")
            view = context.view
            yield {f.name: self._reference(row[f.name], view) or normalise(row[f.name], f.name) for f in self.outputs}

    def _reference(self, value: Any, view: GraphView) -> NodeRef | RelationshipRef | None:
        """Convert a returned node or relationship to a slot reference; return None for other values."""
        if type(value) is not Node and type(value) is not Relationship:
            return None
        element, reference = (Element.NODE, NodeRef) if type(value) is Node else (Element.RELATIONSHIP, RelationshipRef)
        slot = int(view.slots_of_ids(element, np.array([value.id]))[0])
        if slot < 0:
            raise ProcedureError(
                f"Procedure `{self.name}` returned a {type(value).__name__.lower()} that its caller does not see.",
                phase="runtime",
                hint='It was deleted; or the procedure created it, and should be registered with mode="WRITE".',
            )
        return reference(slot)

    def _coerced(self, field: Field, value: Value) -> Value:
        if value is None:
            if Type.NULL in field.type:
                return None
            raise wrong_argument(self.name, field.name, field.type_text, value)
        if type(value) is int and field.type_text.upper().startswith("FLOAT"):
            return float(value)
        if type(value) is float and field.type & ~Type.NULL == Type.INTEGER:
            if value.is_integer() and abs(value) < INTEGER_MAX:
                return int(value)
        if not fits(value, field.type):
            raise wrong_argument(self.name, field.name, field.type_text, value)
        return value


@cache
def _built_in() -> dict[str, Procedure]:
    """Return the built-in procedures by lower-case name. A program that calls only the memory never loads them."""
    from .builtin import builtin_procedures

    return {procedure.name.lower(): procedure for procedure in builtin_procedures()}


class ProcedureRegistry:
    """The built-in and user-defined procedures of one database."""

    def __init__(self) -> None:
        self._procedures: dict[str, Procedure] = {}
        """Those that are not built in, by lower-case name."""
        self._direct: dict[tuple[str, ...], Procedure] = {}
        """What ``directly_called`` has found, by the statement and the names of its parameters."""
        self.further: dict[str, Callable[[], Iterable[Procedure]]] = {}
        """Loaders for the procedures of higher layers, keyed by namespace and called on first use."""
        self.by_name: dict[str, Callable[[str], Procedure | None]] = {}
        """For a namespace of ``further`` that is slow to load, what loads one procedure by its lower-case name."""
        self.has_user_defined = False
        self.kept: dict[str, Any] = {}
        """What the procedures of a family keep between statements, by family."""
        self.disclosure = Disclosure()
        """Decides which values the examples of ``db.schema.outline``, and notifications, may show."""
        self.checkpoint: Callable[[], None] | None = None
        """The callback that implements ``db.checkpoint``."""
        self.await_indexes: Callable[[str | None, float], bool] | None = None
        """A callback that takes an index name (None for all) and seconds to wait, and returns True once online."""

    def register(
        self,
        name: str,
        inputs: Sequence[tuple[str, str]],
        outputs: Sequence[tuple[str, str]],
        function: Callable[..., Any],
        *,
        mode: str = UNDECLARED,
        description: str = "",
    ) -> None:
        """Add or replace a procedure. Types use the syntax of ``parse_type``.

        Raises:
            ConfigurationError: a type or the mode is unknown.
        """
        if mode not in MODES:
            raise ConfigurationError(
                f"There is no mode {mode!r}.", hint='The mode of a procedure is "READ" or "WRITE".'
            )
        self.has_user_defined = True
        made = make_procedure(name, inputs, outputs, function, mode, description)
        self._procedures[name.lower()] = structs.replace(made, is_user_defined=True)
        self._direct = {}

    def _make_further(self, prefix: str) -> None:
        """Load the procedures of a namespace. Loading is idempotent, so concurrent calls need no lock."""
        for procedure in self.further.get(prefix, tuple)():
            self._procedures.setdefault(procedure.name.lower(), procedure)
        self.further.pop(prefix, None)

    def lookup(self, name: str) -> Procedure | None:
        """Return the procedure called ``name``, ignoring case, or None if there is none."""
        name = name.lower()
        prefix = name.partition(".")[0]
        if prefix not in self.by_name:
            self._make_further(prefix)
        elif name not in self._procedures and (made := self.by_name[prefix](name)):
            self._procedures.setdefault(name, made)
        found = self._procedures.get(name) or _built_in().get(name)
        if found is None and (family := family_of(name)):
            load_family(family)
            return _OF_FAMILIES.get(name)
        return found

    def directly_called(self, text: str, parameters: Collection[str]) -> Procedure | None:
        """Return the procedure of ``CALL name($a, $b)`` if it has ``direct``, and the parameters are its inputs."""
        known, key = self._direct, (text, *parameters)
        if (found := known.get(key)) is not None:
            return found
        found = self.lookup(text.removeprefix("CALL ").partition("(")[0])
        if found is None or found.direct is None:
            return None
        names = [field.name for field in found.inputs]
        arguments = ", ".join(f"${name}" for name in names)
        if key != (f"CALL {found.name}({arguments})", *names):
            return None
        known[key] = found
        return found

    def stages(self, name: str, view: GraphView) -> Iterable[tuple[str, str]]:
        """Return the stages that a procedure would run on a view, if it declares any."""
        found = self.lookup(name)
        return found.stages(view) if found and found.stages else ()

    def __iter__(self) -> Iterator[Procedure]:
        for prefix in tuple(self.further):
            self._make_further(prefix)
        for family in FAMILIES:
            load_family(family)
        known = _OF_FAMILIES | _built_in() | self._procedures
        listed = (p for p in known.values() if p.action is not Action.ADMINISTER)  # statements call those
        return iter(sorted(listed, key=lambda p: p.name))


def make_procedure(
    name: str,
    inputs: Sequence[tuple[str, str]],
    outputs: Sequence[tuple[str, str]],
    function: Callable[..., Any],
    mode: str = "READ",
    description: str = "",
    wants_context: bool = False,
    optional: int = 0,
    stages: Callable[[GraphView], Iterable[tuple[str, str]]] | None = None,
    action: Action = Action.READ,
    awaits_purge: bool = False,
    catch_up: CatchUp = CatchUp.AT_FIRST,
    is_internal: bool = False,
) -> Procedure:
    """Build a procedure whose inputs and outputs are given as (name, type text) pairs."""
    return Procedure(
        name,
        tuple(Field(n, t, parse_type(t), _exact_classes(t)) for n, t in inputs),
        tuple(Field(n, t, parse_type(t)) for n, t in outputs),
        function,
        mode,
        description,
        wants_context,
        optional,
        stages,
        action,
        awaits_purge=awaits_purge,
        catch_up=catch_up,
        is_internal=is_internal,
    )


Rows: TypeAlias = Iterator[dict[str, Value]]
"""The result of a built-in procedure: rows keyed by output name."""

BUILTINS: Final[list[Procedure]] = []
"""The procedures declared with ``@procedure``. The list is complete once ``builtin`` has been imported."""

_OF_FAMILIES: Final[dict[str, Procedure]] = {}
"""Those that belong to a family instead (see ``functions.registry``), by lower-case name."""

_Function = TypeVar("_Function", bound=Callable[..., Rows | Table])


def procedure(
    name: str,
    inputs: Sequence[tuple[str, str]] = (),
    outputs: Sequence[tuple[str, str]] = (),
    *,
    optional: int = 0,
    notes: str = "",
    mode: ProcedureMode = "READ",
    action: Action = Action.READ,
    commits: bool = False,
    further: tuple[str, ...] = (),
    awaits_purge: bool = False,
    batching: Batching | None = None,
    can_restart: bool = False,
    is_vector_search: bool = False,
) -> Callable[[_Function], _Function]:
    """Declare a built-in procedure. The function takes the context, then the inputs.

    The last ``optional`` inputs may be omitted. Users see the function's docstring, followed by ``notes``, as the
    description.
    """

    def declare(function: _Function) -> _Function:
        description = " ".join(f"{function.__doc__ or ''} {notes}".split())
        made = make_procedure(name, inputs, outputs, function, mode, description, True, optional, action=action)
        made = structs.replace(
            made,
            commits=commits,
            further=further,
            awaits_purge=awaits_purge,
            batching=batching,
            can_restart=can_restart,
            is_vector_search=is_vector_search,
        )
        if family_of(name):
            _OF_FAMILIES[name.lower()] = made
        else:
            BUILTINS.append(made)
        return function

    return declare
