"""The context of a running operation: the calling statement's transaction, clock and random source."""

from __future__ import annotations

from collections import ChainMap
from collections.abc import Callable, Collection, Hashable, Mapping
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, Final, cast

from msgspec.structs import replace

from memoradb.core.origin import PROGRAM, WINDOW_TOOL, Origin
from memoradb.core.spaces import Spaces
from memoradb.core.temporal.datetimes import DateTime, at_instant
from memoradb.core.values import Value
from memoradb.memql.time_zone import zone_of

from .activity.conversations import Conversation, Conversations, Knowledge
from .activity.question_log import Asked, Known
from .model.visibility import has_denied
from .model.withdrawals import Withdrawal
from .response import Given
from .state import State

if TYPE_CHECKING:
    from memoradb.memql.exec.runtime.context import Context
    from memoradb.memql.session import QueryEngine

    from .model.authors import Authors

_UNKNOWN: Final = Origin()


class Call:
    """One invocation of an operation. Its statements run in the calling statement's transaction."""

    def __init__(self, context: Context, state: State, *, is_repeat: bool = False) -> None:
        self._is_repeat = is_repeat
        self.context = context
        caller = context.caller
        self.state = state.seen_by(caller.spaces)
        self.person = caller.person
        """The person for whom it reads and writes; None for the store's owner."""
        self.is_by_model = caller.is_model
        """Whether a model made the call."""
        self.client = self._origin.principal or PROGRAM.get()
        """The name of the calling client, if known."""
        self._unguarded: Call | None = None
        self.constants: dict[str, Value] = {}
        self.withdrawals: list[Withdrawal] = []
        """What it has taken back so far. The messages that repeat those claims follow when the operation ends."""
        self.forgets = False
        """Whether it does nothing but forget, which no quota may refuse."""
        self.revised: set[str] = set()
        """The ids of the memories whose claim or end it has edited so far."""
        self.created: list[int] = []
        """The nodes of its new memories, if the store has hidden ones that they may repeat."""
        self.inputs: Mapping[str, Any] = {}
        """The inputs as they came."""
        self.named: Collection[str] = ()
        """The inputs that the caller has not left to their defaults."""
        self.session: str | None = None
        """The client's id of the session that hears the answer, if that is known."""
        self.known: dict[str, Known] = {}
        """What that session learns of each memory that the answer gives or withdraws."""
        self.recorded: dict[str, Any] = {}
        """Inputs as they are to be recorded, where that differs from how they came."""
        self.shared: dict[Hashable, Any] | None = None
        """The results of ``once`` while an operation runs that only reads. They may refer to this call."""

    def once[T](self, make: Callable[..., T], *arguments: Hashable) -> T:
        """Return ``make(self, *arguments)``. The steps of an operation that only reads share one result."""
        if (shared := self.unguarded.shared) is None:
            return make(self, *arguments)
        if (key := (make, self, *arguments)) not in shared:
            shared[key] = make(self, *arguments)
        return shared[key]

    @property
    def guarded(self) -> Call:
        """This call on the view from which its caller may be given texts. See ``model.visibility``."""
        return (self.is_by_model and self._behind_guard) or self

    @cached_property
    def _behind_guard(self) -> Call | None:
        spaces = self.context.caller.spaces or Spaces()
        if spaces.hides_withheld or not has_denied(self.state.engine.storage.store.snapshot()):
            return None
        context = self.context.guarded(replace(spaces, hides_withheld=True))
        call = Call(context, self.state, is_repeat=self._is_repeat)
        call._unguarded = Call(self.context, self.state)  # not self: a cycle would keep the snapshot until a collection
        call.constants = self.constants
        call._unguarded.constants = self.constants
        call.person = self.person
        call._unguarded.person = self.person
        return call

    @property
    def unguarded(self) -> Call:
        """The call that ``guarded`` came from. What is read here may give a model ids and counts, but never texts."""
        return self._unguarded or self

    def fresh(self) -> Call:
        """Return a call on the same view, for an answer that is recorded by itself."""
        call = Call(self.context, self.state, is_repeat=self._is_repeat)
        call._unguarded = self._unguarded
        call.session = self.session
        call.constants = self.constants
        call.person = self.person
        return call

    def acting_for(self, person: str | None) -> Call:
        """Return a call for background work on the messages of one of a server's people, as if they had asked."""
        if person == self.person:
            return self
        call = Call(self.unguarded.context, self.state, is_repeat=self._is_repeat)
        call.person = person
        return call if self._unguarded is None else call.guarded

    @cached_property
    def authors(self) -> Authors:
        """What tells the caller's own memories from those of other people."""
        from .model.authors import Authors  # loads NumPy

        return Authors(self)

    def may_have_others(self) -> bool:
        """Return False if the names in the graph show that every memory is the caller's own."""
        keys = self.context.view.property_keys()
        if self.person is not None or "written_by" in keys or ("received_from" in keys and "space" in keys):
            return True
        is_person = self.state.engine.is_person
        return is_person is not None and is_person(None)

    def as_asked(self, operation: str, inputs: Mapping[str, Any], given: Given | None, time_ns: int) -> Asked | None:
        """Return the entry for the query log, if this call is to have one."""
        if given is None or not self.client or self.is_by_window:
            return None
        asked = Asked(
            time_ns // 1_000,
            self.client,
            operation,
            {**inputs, **self.recorded},
            list(given.texts),
            why=given.why,
            size_bytes=given.size_bytes,
            session=self.session,
            known=self.known,
        )
        return asked.without_wording() if self.context.caller.is_uncaptured else asked

    def conversation(self, session: str | None) -> Conversation:
        """Return what a client's session was given. A recorded question is asked again as if nothing was."""
        if session is None or self._is_repeat:
            return Conversation()
        conversations = self.unguarded.state.cache(Conversations)  # they go on when a first memory is hidden
        found = conversations.of(session, partial(self.state.question_log.of_session, session))
        found.known = self.state.service(Knowledge).of((self.unguarded.context.caller.spaces, session), found.known)
        if not session:  # a client that names none may be in any
            found.compact()
            found.known.clear()
        return found

    def rows(self, text: str, **parameters: Any) -> list[tuple[Value, ...]]:
        """Run a statement in the caller's transaction and return its rows.

        All callers and databases share its plan, so stored and given values must be parameters, never part of the text.
        """
        parameters |= self.constants
        engine = cast("QueryEngine", self.context.engine)
        return list(engine.execute(text, parameters, caller=self.context, plans=self.state.plans).rows())

    def constant(self, value: Value) -> str:
        """Return a parameter that has this value in all later statements, for functions that make a part of one."""
        name = next((name for name, known in self.constants.items() if known == value), f"c{len(self.constants)}")
        self.constants[name] = value
        return f"${name}"

    @cached_property
    def shares_nodes(self) -> bool:
        """Whether all spaces share their sessions and entities; see ``graph.separating``."""
        from .model.lineage import shares_nodes  # loads NumPy

        return shares_nodes(self.context.view)

    @cached_property
    def now(self) -> DateTime:
        """The time of the calling statement, in UTC."""
        return at_instant(self.context.now_ns, 0)

    @cached_property
    def zone(self) -> str | None:
        """The store's time zone, if it has one."""
        return zone_of(self.context.view, self.state.engine.storage.initial_zone)

    @property
    def notes(self) -> Mapping[str, Value]:
        """The latest graph notes, whatever the caller may see."""
        return self.state.engine.storage.store.notes

    @property
    def written_notes(self) -> Mapping[str, Value]:
        """``notes`` with those that this transaction has written. A deleted one has the value None."""
        overlay: Any = self.context.overlay
        return ChainMap(overlay.changes.notes, cast("Any", self.notes)) if overlay else self.notes

    @property
    def _origin(self) -> Origin:
        return (self.context.options and self.context.options.origin) or _UNKNOWN

    @property
    def is_by_window(self) -> bool:
        """Whether a person made the call, in the window."""
        return self._origin.tool == WINDOW_TOOL

    def new_id(self) -> str:
        """Return a new id that sorts after the earlier ones."""
        return self.state.ids.next(self.context.now_ns, self.context.random)
