"""Compile statement text into a plan, through a thread-safe two-level cache.

The first level is keyed by the exact text. The second is keyed by fingerprint, so statements that differ only in
literals share a plan. A miss parses, binds, rewrites and plans. AS OF statements have separate caches.
One thread plans a new fingerprint while the others wait. The statements of our own layers use ``shared_plans`` instead.

A plan may *pin* parameters that supply labels, types or keys: it is correct only for their values. Other values get
plans of their own, cached under the same keys with the values appended. All other parameters affect only estimates;
``optimize.plan_choice`` keeps several plans in one entry where those differ.

A caller that can restart its statement may get a draft (``optimize.drafts``). The full plan replaces that when it is
due, or as soon as another kind of caller asks.

A fingerprint keeps the literals of RETURN and WITH, where they name columns, and those that shape the plan: LIMIT, the
lengths of patterns, and CASE. If the thread that plans it fails, a waiting one takes over.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Hashable, Mapping, Sequence
from contextlib import nullcontext, suppress
from itertools import chain
from typing import Final

from msgspec import Struct, field
from msgspec.structs import replace

from memoradb.core.concurrency.cancellation import check_cancelled, while_waiting
from memoradb.core.concurrency.single_flight import SingleFlight
from memoradb.core.errors import Cancelled, DeadlineExceeded, MemoraDBError, MemQLError, QueryTooComplex
from memoradb.core.limits import PLAN_CACHE_TEXT_BYTES, STATEMENT_DEPTH_MAX
from memoradb.core.spaces import Spaces
from memoradb.core.values import Value
from memoradb.storage.store.spaces_cache import SpacesCache
from memoradb.storage.view import GraphView

from .as_of import Timed, take_apart
from .conditions import NoneHasProperty
from .cost.constants import DEFAULT_COSTS, Costs
from .depth import SHALLOW_CHARACTERS, SHALLOW_DEPTH, STACK_ROOM, too_complex
from .functions.registry import FunctionRegistry
from .notifications import Notification, NotificationKind, Remark, placed
from .optimize.catalog import names_in, pinnable
from .optimize.plan_cache import PlanCache
from .optimize.plan_choice import PlanChoice
from .optimize.planner import PhysicalPlan, RunState, plan
from .plan.logical import LogicalPlan
from .plan.memo import remembering
from .procedures.registry import ProcedureRegistry
from .syntax.ast import StatementMode
from .syntax.fingerprint import Fingerprint, fingerprint, places_in_text
from .syntax.text import statement_text
from .types import Type, type_of

VARIANTS_MAX: Final = 32
"""The number of plans for one statement at which further values of its pinned parameters share a general plan.

Dynamic labels are exempt, because their general plan cannot use an index.
"""

PLAN_BYTES, PLAN_BYTES_A_CHARACTER, TEXT_BYTES = 10_000, 200, 800
"""The memory of a compiled plan, what each character of its statement adds, and that of a text that shares it."""

_EXECUTE: Final = StatementMode.EXECUTE
_COMMENT: Final = r"//[^\n]*+|(?>/\*.*?\*/)"
_MODE: Final = rf"(?is)(?>{_COMMENT}|.)*?\b((?:EXPLAIN|PROFILE)\b(?:(?:\s|{_COMMENT})++VERBOSE\b)?)"
"""Finds the keywords of a statement that is known to have them."""


class Prepared(Struct, frozen=True):
    """A shared plan, together with the data that is specific to one statement text.

    ``literals`` holds the values lifted from the text. If ``fingerprinted``, the plan's spans refer to the fingerprint
    and not to the text. ``notifications`` pairs each binder remark with its notification.
    """

    plan: PhysicalPlan
    choice: PlanChoice
    literals: Mapping[str, Value]
    fingerprinted: bool = False
    notifications: Sequence[tuple[Remark, Notification]] = ()
    plain_text: str | None = None
    """The text with EXPLAIN or PROFILE blanked out, if the plan was made for that."""
    has_stack_room: bool = False
    """Whether the caller has already made the room that a deep plan needs."""
    follows_draft: bool = False
    """Whether this run starts again after a draft has stopped."""

    def current(self, view: GraphView) -> Sequence[Notification]:
        """Return the notifications that still apply: what was missing at compile time may exist in ``view``."""
        if not self.notifications:
            return ()
        known: dict[NotificationKind, Callable[[], Sequence[str]]] = {
            NotificationKind.UNKNOWN_LABEL: view.labels,
            NotificationKind.UNKNOWN_RELATIONSHIP_TYPE: view.relationship_types,
            NotificationKind.UNKNOWN_PROPERTY_KEY: view.property_keys,
        }
        current: list[Notification] = []
        unknown_keys: set[str] = set()
        for remark, notification in self.notifications:
            if remark.name is not None:
                if remark.name in known[remark.kind]():
                    continue
                if remark.kind is NotificationKind.UNKNOWN_PROPERTY_KEY:
                    unknown_keys.add(remark.name)
            elif (condition := remark.condition) is not None:
                # That nothing at all has the property has been said, and is cheaper to check.
                is_said = type(condition) is NoneHasProperty and condition.key in unknown_keys
                if is_said or not condition.holds(view):
                    continue
                if condition.is_excused(view):
                    notification = replace(notification, is_likely_mistake=False)
            current.append(notification)
        return current


class Plans(Struct):
    """Both levels of the plan cache."""

    by_text: PlanCache[Prepared] = field(default_factory=PlanCache)
    by_fingerprint: PlanCache[PlanChoice] = field(default_factory=PlanCache)
    planning: SingleFlight = field(default_factory=SingleFlight)

    @property
    def memory_bytes(self) -> int:
        """The estimated size. A text's lifted literals are at most as long as itself."""
        plans, texts = self.by_fingerprint, self.by_text
        of_plans = PLAN_BYTES * len(plans) + PLAN_BYTES_A_CHARACTER * plans.characters
        return of_plans + TEXT_BYTES * (len(texts) + 1) + 2 * texts.characters


class Preparation(Struct):
    """Compiles statements and caches their plans."""

    functions: FunctionRegistry
    procedures: ProcedureRegistry
    spaces_cache: Callable[[], SpacesCache]
    """Has the plans of guarded views. Names and estimates in a plan tell of the data that it was made for."""
    costs: Costs = DEFAULT_COSTS
    present: Plans = field(default_factory=Plans)
    past: Plans = field(default_factory=Plans)
    """The plans of AS OF statements, keyed without that clause, so that different points in time share them."""
    corrected: int = 0
    """The number of plans whose estimates proved wrong."""
    _timed: PlanCache[Timed] = field(default_factory=PlanCache)
    _renewed_at: int = -1
    """The ``turn`` in which a plan was last renewed."""

    def prepare(
        self,
        text: str,
        view: GraphView,
        disabled_rules: Collection[str] = (),
        past: bool = False,
        given: Mapping[str, Value] | None = None,
        turn: int | None = None,
        may_draft: bool = False,
    ) -> Prepared:
        """Return the plan for ``text``, compiling it on a cache miss.

        ``past`` marks ``view`` as historical; such plans are cached per schema version and approximate graph size.
        ``given`` holds the parameter values that the plan will run with. Calls with the same ``turn`` renew only one
        plan of the previous generation, so that no writer pays for all statements of a procedure. With ``may_draft``,
        the plan may be a draft, and the caller must ask again without it if a run raises DraftStopped.

        Raises:
            MemQLError: the statement is invalid; the error includes its position.
        """
        given = given or {}
        if disabled_rules or len(text) > PLAN_CACHE_TEXT_BYTES:
            compiled = self._compile(statement_text(text), view, {}, given, disabled_rules, may_draft)
            return _prepared(text, PlanChoice(compiled, {}), {}, False)
        plans = self.present if view.spaces is None and not past else self._plans(view, past)
        version = (view.schema_version, _size(view) if past else view.generation)
        prepared = plans.by_text.get(text, version)
        if (
            prepared is None
            and turn is not None
            and (previous := plans.by_text.peek(text, (version[0], version[1] - 1)))
        ):
            if self._renewed_at == turn:
                prepared = previous
            self._renewed_at = turn
        if prepared is None:
            try:
                prepared = self._by_fingerprint(text, view, past, version, given, may_draft=may_draft)
            except MemQLError as error:
                raise _with_stored_name(error, text, view) from None
        if prepared.plan.pinned:
            prepared = self._for_pinned(text, prepared, view, past, version, given)
        if prepared.plan.logical.mode is not _EXECUTE:
            return self._as_it_would_run(text, prepared, view, past, given, may_draft)
        if (draft := prepared.plan.draft) is not None and not (may_draft and draft.claim_run()):
            drafted, prepared = prepared, _fully_planned(plans, prepared, view, given)
            if plans.by_text.peek(text, version) is drafted:
                plans.by_text.put(text, version, prepared)
        return _for_values(prepared, view, given) if prepared.choice.depends_on_values else prepared

    def _for_pinned(
        self,
        text: str,
        prepared: Prepared,
        view: GraphView,
        past: bool,
        version: tuple[int, int],
        given: Mapping[str, Value],
    ) -> Prepared:
        """Return the variant of a plan that is correct for the given values of its pinned parameters."""
        plans = self._plans(view, past)
        variant, unpinned = "", ()
        while pinned := prepared.plan.pinned:  # a variant may pin further parameters
            values = {**given, **prepared.literals}
            wanted = {name: None if name in unpinned else pinnable(values.get(name)) for name in pinned}
            if wanted == pinned:
                break
            key, others = repr(wanted), prepared.plan.other_values
            if len(others) < VARIANTS_MAX:
                others.add(key)
            elif key not in others:
                unpinned += tuple(name for name in pinned if name not in prepared.plan.dynamic_labels)
                key = repr(wanted | dict.fromkeys(unpinned))
            variant += "\ud800" + key  # no statement contains a lone surrogate
            cached = plans.by_text.get(text + variant, version)
            prepared = cached or self._by_fingerprint(text, view, past, version, given, variant, unpinned)
        return prepared

    def _as_it_would_run(
        self, text: str, fresh: Prepared, view: GraphView, past: bool, given: Mapping[str, Value], may_draft: bool
    ) -> Prepared:
        """Give EXPLAIN or PROFILE the plan that the statement gets without that word. They give no feedback.

        If that has the same operators as the ``fresh`` plan, the latter is shown, whose estimates are for these values.
        EXPLAIN never gets a draft.
        """
        fresh.plan.runs.watched = False
        keywords = re.match(_MODE, text)
        assert keywords is not None
        plain_text = text[: keywords.start(1)] + " " * len(keywords[1]) + text[keywords.end() :]
        if fingerprint(plain_text).key not in self._plans(view, past).by_fingerprint:
            return fresh
        logical = fresh.plan.logical
        may_draft = may_draft and logical.mode is StatementMode.PROFILE and not logical.verbose
        cached = self.prepare(plain_text, view, (), past, given, may_draft=may_draft)
        with STACK_ROOM if cached.plan.deep else nullcontext():
            actual = cached.plan.for_view(view, None, {**given, **cached.literals})
            are_full = actual.draft is None and fresh.plan.draft is None
            if are_full and not actual.revision and _operators(actual) == _operators(fresh.plan):
                return fresh
        logical = replace(actual.logical, mode=logical.mode, verbose=logical.verbose)
        shown = replace(actual, logical=logical, reasons=fresh.plan.reasons, runs=RunState(), _variants={})
        return replace(
            cached, plan=shown, choice=fresh.choice, notifications=fresh.notifications, plain_text=plain_text
        )

    def _plans(self, view: GraphView, past: bool) -> Plans:
        if view.spaces is None:
            return self.past if past else self.present
        return self.spaces_cache().get_or_load(_key_of(view.spaces, past), lambda: (Plans(), TEXT_BYTES))

    def _by_fingerprint(
        self,
        text: str,
        view: GraphView,
        past: bool,
        version: tuple[int, int],
        given: Mapping[str, Value],
        variant: str = "",
        unpinned: Collection[str] = (),
        may_draft: bool = False,
    ) -> Prepared:
        """Handle a miss in the first level. ``variant`` extends both keys; a new plan does not see ``unpinned``."""
        plans, key = self._plans(view, past), text + variant
        lifted = fingerprint(statement_text(text))

        def prepare() -> Prepared:
            prepared = plans.by_text.peek(key, version)  # another thread may have been quicker
            return prepared or self._planned(plans, text, lifted, view, version, given, variant, unpinned, may_draft)

        if plans.by_fingerprint.peek(lifted.key + variant, version) is None:
            prepared = plans.planning.run((lifted.key + variant, version), prepare, while_waiting)
        else:
            prepared = prepare()
        if view.spaces is not None:
            self.spaces_cache().resize(_key_of(view.spaces, past), plans, plans.memory_bytes)
        return prepared

    def _planned(
        self,
        plans: Plans,
        text: str,
        lifted: Fingerprint,
        view: GraphView,
        version: tuple[int, int],
        given: Mapping[str, Value],
        variant: str,
        unpinned: Collection[str],
        may_draft: bool,
    ) -> Prepared:
        """Find or make the plan for a fingerprint, and enter it in both levels."""
        key = text + variant
        choice = plans.by_fingerprint.get(lifted.key + variant, version)
        if choice is None:
            types = {name: type_of(value) for name, value in lifted.parameters.items()}
            values = {**given, **lifted.parameters}
            for name in unpinned:
                values.pop(name, None)
            try:
                compiled = self._compile(lifted.key, view, types, values, (), may_draft)
            except Cancelled, DeadlineExceeded:
                raise
            except MemoraDBError as error:
                if (lifted.key and not lifted.parameters) or isinstance(error, QueryTooComplex):
                    error.span = error.span and places_in_text(text)(error.span)
                    raise error.relocated(lifted.key, text) from None
                # Lifting may have caused the error or changed its wording, so compile the original text.
                prepared = _prepared(text, PlanChoice(self._compile(text, view, {}, values), values), {}, False)
                plans.by_text.put(key, version, prepared)
                return prepared
            choice = PlanChoice(compiled, values)
            if compiled.logical.mode is not _EXECUTE:
                return _prepared(text, choice, lifted.parameters, True)  # uncached, to show current estimates
            plans.by_fingerprint.put(lifted.key + variant, version, choice)
        prepared = _prepared(text, choice, lifted.parameters, True)
        plans.by_text.put(key, version, prepared)
        return prepared

    def timed(self, text: str, view: GraphView) -> Timed:
        """Split an AS OF statement into its point in time and the remaining statement.

        Raises:
            MemQLError: the statement is invalid or writes, or its point in time is not constant.
        """
        timed = self._timed.get(text, (0, 0))
        if timed is None:
            from .bind.catalog import GraphCatalog

            timed = take_apart(text, GraphCatalog(view, self.functions, self.procedures))
            self._timed.put(text, (0, 0), timed)
        return timed

    def _compile(
        self,
        text: str,
        view: GraphView,
        parameter_types: Mapping[str, Type],
        parameters: Mapping[str, Value],
        disabled_rules: Collection[str] = (),
        may_draft: bool = False,
    ) -> PhysicalPlan:
        # Imported here: a database whose statements are all cached never loads the parser.
        from .bind.catalog import GraphCatalog
        from .bind.statement import plan_statement
        from .syntax.parser import parse
        from .syntax.walk import deepest

        catalog = GraphCatalog(view, self.functions, self.procedures)
        labels: dict[str, str | list[str] | int | None] = {}
        statement = parse(text, lambda name: names_in(labels.setdefault(name, pinnable(parameters.get(name)))))

        def planned() -> PhysicalPlan:
            with remembering():
                logical = _with_conditional_remarks(plan_statement(statement, text, catalog, parameter_types), view)
                made = plan(logical, view, disabled_rules, parameters=parameters, costs=self.costs, may_draft=may_draft)
            return replace(made, pinned={**made.pinned, **labels}, dynamic_labels=frozenset(labels))

        try:
            if len(text) < SHALLOW_CHARACTERS:
                with suppress(RecursionError):
                    return planned()
            depth = deepest(statement)[1]
            if depth > STATEMENT_DEPTH_MAX:
                return planned()  # succeeds if most clauses leave nothing in the plan
            if depth <= SHALLOW_DEPTH:
                with suppress(RecursionError):
                    return planned()
            with STACK_ROOM:
                return replace(planned(), deep=True)
        except (MemQLError, QueryTooComplex) as error:
            raise error.located(text) from None
        except RecursionError:
            raise too_complex(deepest(statement)[0].span).located(text) from None

    def forget(self) -> None:
        """Drop all cached plans, as needed after registering a procedure or function."""
        for plans in (self.present, self.past):
            plans.by_text.clear()
            plans.by_fingerprint.clear()
        self.spaces_cache().remove_all(Plans)
        self._timed.clear()

    def metrics(self) -> dict[str, int | float]:
        """Return the counters of the plan caches and of replanning, for monitoring."""
        found: dict[str, int | float] = {}
        for name, plans in (("plan_cache", self.present), ("plan_cache_as_of", self.past)):
            texts, fingerprints = plans.by_text.counters, plans.by_fingerprint.counters
            asked = texts.hits + texts.misses
            found |= {
                f"{name}_text_hits": texts.hits,
                f"{name}_fingerprint_hits": fingerprints.hits,
                f"{name}_misses": fingerprints.misses,
                f"{name}_hit_rate": (texts.hits + fingerprints.hits) / asked if asked else 0.0,
            }
        found["plans_corrected"] = self.corrected
        return found


def _key_of(spaces: Spaces, past: bool) -> tuple[type, Hashable]:
    return Plans, (spaces.read, spaces.hides_withheld, past)


def _with_stored_name(error: MemQLError, text: str, view: GraphView) -> MemQLError:
    """Replace an error's hint if its cause is a stored name without backticks."""
    from .syntax.unquoted import backticks_hint  # only a failing statement needs it

    if error.span is not None:
        names = chain(view.property_keys(), view.labels(), view.relationship_types())
        error.hint = backticks_hint(text, error.span, names) or error.hint
    return error


def _with_conditional_remarks(logical: LogicalPlan, view: GraphView) -> LogicalPlan:
    """Add the conditional remarks that ``view`` does not refute to the plan's remarks."""
    if not logical.conditional_remarks:
        return logical
    remarks = list(logical.remarks)
    for remark in logical.conditional_remarks:
        check_cancelled()
        assert remark.condition is not None
        if not remark.condition.is_refuted(view):
            remarks.append(remark)
    remarks.sort(key=lambda remark: remark.span.start)
    return replace(logical, remarks=tuple(remarks), conditional_remarks=())


def _size(view: GraphView) -> int:
    """Return a size class of the graph, which changes when its node or relationship count crosses a power of two."""
    statistics = view.statistics
    return statistics.nodes().bit_length() << 8 | statistics.relationships().bit_length()


def _fully_planned(plans: Plans, prepared: Prepared, view: GraphView, given: Mapping[str, Value]) -> Prepared:
    """Return ``prepared`` with the full plan in place of its draft. One thread makes that plan."""
    choice, drafted = prepared.choice, prepared.plan
    values = {**given, **prepared.literals}

    def replace_draft() -> None:
        draft = drafted.draft
        assert draft is not None
        if draft.is_replaced:
            return
        full = _replanned(drafted, view, values, {})
        full.tier.runs = draft.runs  # so that the draft does not delay compilation
        full = replace(full, draft=None, dynamic_labels=drafted.dynamic_labels, other_values=drafted.other_values)
        choice.start_with(full, values)
        draft.is_replaced = True

    plans.planning.run(choice, replace_draft, while_waiting)
    return replace(prepared, plan=choice.first)


def _for_values(prepared: Prepared, view: GraphView, given: Mapping[str, Value]) -> Prepared:
    """Return ``prepared`` with the plan that suits its values, which is made if necessary."""
    values = {**given, **prepared.literals} if prepared.literals else given
    chosen = prepared.choice.plan_for(values, lambda: _replanned(prepared.plan, view, values, {}))
    if chosen.runs.learned is not None:
        made = _replanned(prepared.plan, view, values, chosen.runs.learned)
        chosen = replace(made, revision=chosen.revision + 1, runs=RunState(watched=True, rival=chosen.runs.rival))
        prepared.choice.assign(values, chosen)
    return prepared if chosen is prepared.plan else replace(prepared, plan=chosen)


def _replanned(
    known: PhysicalPlan, view: GraphView, values: Mapping[str, Value], corrections: Mapping[str, float]
) -> PhysicalPlan:
    try:
        with STACK_ROOM if known.deep else nullcontext():
            return known.replanned(view, values, corrections)
    except RecursionError, QueryTooComplex:
        return known  # it is correct for these values too


def _operators(physical: PhysicalPlan) -> list[tuple[str, str]]:
    from .explain.lines import physical_lines  # only EXPLAIN and PROFILE need it

    return [(line.name, line.details) for line in physical_lines(physical.root)]


def _prepared(text: str, choice: PlanChoice, literals: Mapping[str, Value], fingerprinted: bool) -> Prepared:
    """Attach a plan to ``text``, resolving the positions of its remarks in that text."""
    remarks = choice.first.logical.remarks
    notifications = placed(remarks, text, places_in_text(text) if fingerprinted else None) if remarks else []
    return Prepared(choice.first, choice, literals, fingerprinted, notifications)
