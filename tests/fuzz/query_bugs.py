"""Bugs to plant in the query engine. Each function takes pytest's ``monkeypatch``."""

import numpy as np

from memoradb.memql.compiled import hops
from memoradb.memql.exec.rows.shared_join import SharedJoin
from memoradb.memql.exec.subqueries import memoize
from memoradb.memql.optimize import shared_hops
from memoradb.memql.syntax.ast_expr import SubqueryKind
from memoradb.storage.overlay.view import OverlayView


def a_compiled_hop_reuses_a_relationship(monkeypatch):
    monkeypatch.setattr(hops, "_unless_used", lambda *_: None)


def a_scalar_reader_misses_a_set(monkeypatch):
    right = OverlayView.property_reader

    def property_reader(view, element, key):
        stored, current = view.base.property_reader(element, key), right(view, element, key)

        def read(slot):
            is_stored = slot < view.changes.chunks(element).base and slot not in view.changes.dead[element]
            return stored(slot) if is_stored else current(slot)

        return read

    monkeypatch.setattr(OverlayView, "property_reader", property_reader)


def a_memoized_count_is_at_most_one(monkeypatch):
    right = memoize.Memoize._results

    def results(operator, frame, context):
        if operator.kind is SubqueryKind.COUNT:
            operator = operator.with_fields(kind=SubqueryKind.EXISTS)
        return right(operator, frame, context)

    monkeypatch.setattr(memoize.Memoize, "_results", results)


def a_shared_join_probes_only_its_first_group(monkeypatch):
    right = SharedJoin._probes
    monkeypatch.setattr(
        SharedJoin, "_probes", lambda join, frame, groups, context: right(join, frame, np.zeros_like(groups), context)
    )


def shared_hops_are_optional(monkeypatch):
    right = shared_hops.Apply

    def apply(outer, inner, kind, *rest, **named):
        return right(outer, inner, type(kind).OPTIONAL, *rest, **named)

    monkeypatch.setattr(shared_hops, "Apply", apply)


ALL = (
    a_compiled_hop_reuses_a_relationship,
    a_scalar_reader_misses_a_set,
    a_memoized_count_is_at_most_one,
    a_shared_join_probes_only_its_first_group,
    shared_hops_are_optional,
)
