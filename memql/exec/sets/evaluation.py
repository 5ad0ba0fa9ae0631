"""Find the anchors of a set expression, and decide whether bitmaps beat the ordinary plan in this run.

Estimates cannot tell: keys that look alike differ in degree by orders of magnitude, and a bitmap that storage keeps is
nearly free while building it is not. The ordinary plan must at least walk the relationships of the smallest anchor.
That is the budget, and each step of the preparation is charged before it is taken, so a small side declines early.

The ordinary plan also takes over where sets have no answer: after an error, for a list that is null, and for two hops
that could use the same relationship.

It also runs if the bitmaps exceed the statement's memory. The compiler translates only that plan, and gives up on hubs.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import reduce
from itertools import chain, islice
from math import ceil, inf
from typing import Final

import numpy as np
from msgspec import Struct
from pyroaring import BitMap

from memoradb.core.columnar.batch import Batch, concat_batches
from memoradb.core.columnar.columns import IntArray, node_column
from memoradb.core.columnar.weights import multiplied
from memoradb.core.errors import MemQLError
from memoradb.core.numeric.arrays import slots_of
from memoradb.storage.view import Follows, NeighbourSet, reads_of

from ...kernels.grouping import rows_by_code
from ..runtime.context import Context, Held, batch_bytes
from ..runtime.operator import argument_frame
from ..runtime.traversal import with_nodes
from . import algebra
from .algebra import Complement, Intersection, Listed, Neighbours, Term, Union, members_of
from .expression import Combined, Label, Not, Quantified, SetExpression, Star

SAVED_NS_MIN: Final = 30_000
"""The least saving for which sets are used, in nanoseconds: the fixed cost of evaluating them."""

ANCHORS_MAX: Final = 16_384
"""The most rows of anchors, or items of lists, for one operand. Each becomes a Python object."""

WASTED_SHARE: Final = 0.2
"""The share of the ordinary plan's cost that finding anchors may take. It is lost if that plan runs after all."""


class SetCosts(Struct, frozen=True):
    """The prices with which a run compares its two plans, in nanoseconds."""

    row_ns: float
    """What the ordinary plan spends on each candidate for the centre."""
    fixed_ns: float
    """What it spends whatever the degrees are, as message passing does."""
    member_ns: float
    """What only the plan by sets spends on each member."""
    term_ns: float
    """Preparing and evaluating one operand."""
    anchor_row_ns: float
    """What each further row of anchors costs besides its operands."""
    build_ns: float
    """Adding one relationship to the bitmap of its node."""
    list_ns: float
    """Adding one relationship to the union of several small nodes."""


class SetQuery(Struct, frozen=True):
    """A set expression that replaces a pattern, and what a run needs to compare the two."""

    star: Star
    centre: str
    columns: tuple[str, ...]
    """The columns of the anchor rows that are passed on."""
    is_distinct: bool
    """Whether the result has each node once, instead of once for each match."""
    costs: SetCosts
    walked: tuple[int, ...]
    """The hops of the star by which the ordinary plan may reach the centre."""


class _Declined(Exception):
    """Leave this run to the ordinary plan."""


class _Anchors(Struct, frozen=True):
    """The anchor rows of a star, with the slots and the degrees for each hop."""

    rows: Batch
    slots: list[IntArray]
    degrees: list[IntArray]

    def walk(self, hop: int) -> int:
        """Return the relationships of a hop's anchors. The ordinary plan walks those of a repeated anchor only once."""
        if self.rows.length == 1:
            return self.degrees[hop].item(0)
        first_rows = np.unique(self.slots[hop], return_index=True)[1]
        return int(self.degrees[hop].take(first_rows).sum())


class _Matches(Struct, frozen=True):
    """Matches of one anchor row: their centres unless they are only counted, and their weights unless all are 1."""

    row: int
    count: int
    centres: IntArray | None
    weights: IntArray | None


class SetEvaluation:
    """One run of a ``SetQuery``. Its result can be read once ``prepare`` has returned True."""

    def __init__(self, query: SetQuery, context: Context, memory: Held) -> None:
        self._query, self._context, self._memory = query, context, memory
        # What only chooses the algorithm stays out of a transaction's read set.
        self._view = context.view if reads_of(context.view) is None else context.overlay or context.view
        self._costs = query.costs
        self._neighbours: dict[tuple[int, Follows], Neighbours] = {}
        self._terms: list[Term] = []
        self._candidates = 0
        self._ordinary_ns = self._spent_ns = 0.0
        self._other_ns = inf
        self._rows = Batch({}, 0)

    # --- the decision

    def prepare(self, argument: Batch, other_ns: float = inf) -> bool:
        """Return whether sets beat the ordinary plan for one argument row, and another way that costs ``other_ns``."""
        self._other_ns = other_ns
        try:
            self._bind(argument)
            self._reserve()
        except _Declined, MemQLError:
            return False
        return self._is_worth_building()

    def _bind(self, argument: Batch) -> None:
        query, star, statistics = self._query, self._query.star, self._view.statistics
        anchors = self._anchors(star, argument)
        if anchors is None:
            raise _Declined
        sizes = [statistics.nodes_with_label(term.name) for term in star.conditions if isinstance(term, Label)]
        nodes = max(1, min(sizes) if sizes else statistics.nodes())
        self._candidates = nodes * anchors.rows.length
        if star.hops:
            smallest = reduce(np.minimum, (anchors.degrees[hop] for hop in query.walked))
            self._candidates = min(self._candidates, int(smallest.sum()), *map(anchors.walk, query.walked))
        self._ordinary_ns = max(self._costs.fixed_ns, self._candidates * self._costs.row_ns)
        further_rows = 0 if star.is_union else anchors.rows.length - 1
        self._spend(self._costs.term_ns + further_rows * self._costs.anchor_row_ns)
        self._terms = self._of_star(star, anchors, argument) if query.is_distinct else self._of_rows(star, anchors)
        self._rows = Batch.unit() if query.is_distinct else anchors.rows.only(query.columns)
        if self._costs.member_ns:
            self._spend(sum(algebra.share_of(term, nodes) for term in self._terms) * nodes * self._costs.member_ns)

    @property
    def _left_ns(self) -> float:
        return min(self._ordinary_ns, self._other_ns) - self._spent_ns - SAVED_NS_MIN

    def _spend(self, time_ns: float) -> None:
        self._context.check()
        self._spent_ns += time_ns
        if self._left_ns < 0:
            raise _Declined

    def _reserve(self) -> None:
        """Reserve the operands and two results. A bitmap takes two bytes for a member, or one bit for each node."""
        dense = self._view.nodes_top // 8
        operands = sum(min(2 * term.degree, dense) for term in self._neighbours.values())
        if not self._memory.add_if_spare(operands + 2 * dense):
            raise _Declined

    def _is_worth_building(self) -> bool:
        """Return whether the saving pays for the missing bitmaps. If not, credit it to them for later runs."""
        terms = self._neighbours.values()
        asked = [(term.slot, term.follows.types or None, term.follows.direction) for term in terms]
        work = [self._view.neighbour_set_work(*key) for key in asked]
        building_ns = sum(work) * self._costs.build_ns
        if building_ns <= self._left_ns:
            return True
        for key, relationships in zip(asked, work, strict=True):
            self._view.neighbour_set_work(*key, ceil(relationships * self._left_ns / building_ns))
        return False

    # --- from expressions to terms

    def _anchors(self, star: Star, rows: Batch) -> _Anchors | None:
        """Find the anchors for ``rows``; None if there are none."""
        batches: list[Batch] = []
        count = 0
        for batch in self._context.batches(star.anchors, argument_frame(rows, tuple(rows.columns))):
            count += batch.length
            if count > ANCHORS_MAX or not self._memory.add_if_spare(batch_bytes(batch)):
                raise _Declined
            batches.append(batch)
        if not batches:
            return None
        found, slots = with_nodes(concat_batches(batches), *(hop.anchor for hop in star.hops))
        if not found.length:
            return None
        if any((slots[first] == slots[second]).any() for first, second in star.rivals):
            raise _Declined
        if star is not self._query.star and found.length == 1 and not self._costs.member_ns:
            # The degree of a condition's only anchor would merely size its reservation, for which a bound suffices.
            return _Anchors(found, slots, [np.array([self._view.nodes_top])] * len(slots))
        degrees: dict[int, IntArray] = {}
        for follows in dict.fromkeys(hop.follows for hop in star.hops):  # a call costs more than a few more nodes
            alike = [number for number, hop in enumerate(star.hops) if hop.follows == follows]
            sources = np.concatenate([slots[number] for number in alike])
            counted = self._view.degrees(sources, follows.types or None, follows.direction)
            degrees.update(zip(alike, counted.reshape(len(alike), -1), strict=True))
        return _Anchors(found, slots, [degrees[number] for number in range(len(slots))])

    def _of(self, expression: SetExpression, rows: Batch) -> list[Term]:
        """Return the term of ``expression`` for each row."""
        match expression:
            case Label():
                return [expression] * rows.length
            case Not(operand):
                return [Complement(term) for term in self._of(operand, rows)]
            case Combined(is_intersection, operands):
                combine = Intersection if is_intersection else Union
                columns = [self._of(operand, rows) for operand in operands]
                return [combine(list(terms)) for terms in zip(*columns, strict=True)]
            case Quantified():
                return self._of_items(expression, rows)
            case Star(plan):
                assert plan.estimate is not None
                self._spend(rows.length * plan.estimate.cost / WASTED_SHARE)
                anchors = self._anchors(expression, rows)
                return [Union([])] * rows.length if anchors is None else self._of_star(expression, anchors, rows)

    def _of_items(self, expression: Quantified, rows: Batch) -> list[Term]:
        lists = expression.items(rows, self._context).values()
        if any(type(items) is not list for items in lists):
            raise _Declined
        lengths = list(map(len, lists))
        if sum(lengths) > ANCHORS_MAX:
            raise _Declined
        # The ordinary plan tests each candidate for each item.
        self._ordinary_ns += self._candidates * self._costs.row_ns * sum(lengths) / rows.length
        column = self._context.lifted(list(chain.from_iterable(lists)))
        each = rows.take(np.repeat(np.arange(rows.length), lengths)).with_columns({expression.variable: column})
        terms = iter(self._of(expression.operand, each) if each.length else ())
        combine = Intersection if expression.is_intersection else Union
        return [combine(list(islice(terms, length))) for length in lengths]

    def _of_star(self, star: Star, anchors: _Anchors, rows: Batch) -> list[Term]:
        """Return for each of ``rows`` the union over its anchor rows."""
        unions: list[list[Term]] = [[] for _ in range(rows.length)]
        owners = anchors.rows.rows()
        if not star.is_union or anchors.rows.length <= rows.length:
            for owner, term in zip(owners.tolist(), self._of_rows(star, anchors), strict=True):
                unions[owner].append(term)
            return [terms[0] if len(terms) == 1 else Union(terms) for terms in unions]
        for own in rows_by_code(owners)[0] if rows.length > 1 else [np.arange(len(owners))]:
            unions[owners[own[0]]] = self._of_any(anchors.slots[0][own], star.hops[0].follows, anchors.degrees[0][own])
        conditions = [self._of(condition, rows) for condition in star.conditions]
        return [Intersection([Union(terms), *others]) for terms, *others in zip(unions, *conditions, strict=True)]

    def _of_rows(self, star: Star, anchors: _Anchors) -> list[Term]:
        """Return an intersection for each anchor row. Its first operands are the hops."""
        columns = [
            self._of_each(slots, hop.follows, degrees)
            for hop, slots, degrees in zip(star.hops, anchors.slots, anchors.degrees, strict=True)
        ]
        columns += [self._of(condition, anchors.rows) for condition in star.conditions]
        return [Intersection(list(terms)) for terms in zip(*columns, strict=True)]

    def _of_each(self, slots: IntArray, follows: Follows, degrees: IntArray) -> list[Term]:
        self._spend(len(slots) * self._costs.term_ns)
        return [
            self._neighbours.setdefault((slot, follows), Neighbours(slot, follows, degree))
            for slot, degree in zip(slots.tolist(), degrees.tolist(), strict=True)
        ]

    def _of_any(self, slots: IntArray, follows: Follows, degrees: IntArray) -> list[Term]:
        """Return terms whose union is the neighbours of ``slots``."""
        is_hub = degrees >= algebra.KEPT_DEGREE_MIN
        terms: list[Term] = []
        if not is_hub.all():
            listed = Listed(slots[~is_hub], follows, degrees[~is_hub])
            self._spend(self._costs.term_ns + int(listed.degrees.sum()) * self._costs.list_ns)
            terms.append(listed)
        return terms + self._of_each(slots[is_hub], follows, degrees[is_hub])

    # --- the result

    def result(self, within: BitMap | None = None) -> Iterator[BitMap]:
        """Yield the set of each anchor row, or a single one if the query is distinct. Do not modify it."""
        return (members_of(term, within, self._context) for term in self._terms)

    def members(self) -> BitMap:
        """Return the nodes that are in any set of the result. Do not modify it."""
        return reduce(BitMap.__or__, self.result())

    def batches(self, is_counted: bool, within: BitMap | None = None) -> Iterator[Batch]:
        """Yield the matches. If they are only counted, their number becomes the weight of their anchor row.

        The matches of several anchor rows share a batch, since each batch runs through all the operators above.
        """
        pending: list[_Matches] = []
        count = 0
        for matches in self._matches(is_counted, within):
            if count + matches.count > self._context.rows_max:
                yield self._batch(pending)
                pending, count = [], 0
            pending.append(matches)
            count += matches.count
        if pending:
            yield self._batch(pending)

    def _matches(self, is_counted: bool, within: BitMap | None) -> Iterator[_Matches]:
        size = self._context.rows_max
        for row, members in enumerate(self.result(within)):
            if not members:
                continue
            parallel = [] if self._query.is_distinct else self._parallel(self._terms[row])
            if is_counted:
                counts = algebra.match_counts(members, parallel)
                for start in range(0, len(counts), size):
                    piece = counts[start : start + size]
                    yield _Matches(row, len(piece), None, piece)
                continue
            for start in range(0, len(members), size):
                slots = slots_of(members if len(members) <= size else members[start : start + size])
                yield _Matches(row, len(slots), slots, algebra.multiplicities(slots, parallel))

    def _parallel(self, term: Term) -> list[NeighbourSet]:
        """Return the sets of those hops of an anchor row that have parallel relationships."""
        assert isinstance(term, Intersection)
        hops = term.operands[: len(self._query.star.hops)]
        sets = [hop.read(self._context) for hop in hops if isinstance(hop, Neighbours)]
        return [found for found in sets if len(found.repeated)]

    def _batch(self, parts: list[_Matches]) -> Batch:
        batch = self._rows.take(np.repeat([part.row for part in parts], [part.count for part in parts]))
        weight = batch.weight
        if any(part.weights is not None for part in parts):
            weights = [np.ones(part.count, np.int64) if part.weights is None else part.weights for part in parts]
            weight = multiplied(weight, _joined(weights))
        batch = Batch(batch.columns, batch.length, None, weight)
        centres = [part.centres for part in parts if part.centres is not None]
        return batch.with_columns({self._query.centre: node_column(_joined(centres))}) if centres else batch


def _joined(arrays: list[IntArray]) -> IntArray:
    return arrays[0] if len(arrays) == 1 else np.concatenate(arrays)
