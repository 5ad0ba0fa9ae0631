"""What a column's name says about the label of its nodes. This shapes warnings, and the links that are guessed."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

from ..mapping.header import ENDS, Field
from ..values.ids import ANY_SPACE
from ..values.names import is_key_name, singulars, stem_of, words_of
from .drafts import Draft, creates_nodes, is_fallback
from .endpoint_names import is_endpoint_word, named_pairs
from .links import PLACEHOLDER, end_option
from .references import Naming, Table

_ROLE_WORDS: Final = frozenset(
    "owner author creator buyer seller friend partner spouse mother father mentor manager boss supervisor "
    "winner loser neighbor neighbour other related similar next previous".split()
)
"""Words that say what a node is to another, and not which kind of node it is."""


def is_id_name(column: str) -> bool:
    """Return whether a column is named like ``user_id``. A ``zip_code`` or a ``line_no`` is more often a value."""
    return is_key_name(column) and words_of(column)[-1].endswith("id") and bool(suggested_label(column))


def suggested_label(column: str) -> str:
    """Return the label that a column's name suggests, or an empty string.

    >>> suggested_label("userId"), suggested_label("from_bus_stop"), suggested_label("source_id"), suggested_label("a")
    ('User', 'BusStop', '', '')
    """
    return "".join(word.capitalize() for word in stem_of(column) if not is_endpoint_word(word))


def names_role(column: str) -> bool:
    """Return whether a name such as ``target`` or ``friend_id`` could refer to nodes of any label."""
    return not suggested_label(column) or not _ROLE_WORDS.isdisjoint(stem_of(column))


def kind_of(column: str) -> str:
    """Return the label of the things whose ids a column holds, or an empty string if its name does not say."""
    return suggested_label(column) if is_id_name(column) and not names_role(column) else ""


def warn_of_fallbacks(header: Draft, tables: Sequence[Table], note: Callable[[str], None]) -> None:
    """Warn of each endpoint that got its nodes for want of others, although its name speaks of another kind."""
    ends = {place: field for place, field in enumerate(header.fields) if field.role in ENDS}
    names = [field.name for field in ends.values()]
    doubtful = [end for end in ends.values() if is_fallback(end) and _names_another_kind(end, names, tables)]
    if not doubtful:
        return
    findings: list[str] = []
    options: list[str] = []
    for place, end in ends.items():
        label = "" if end.space == ANY_SPACE else end.space
        if end in doubtful:
            findings.append(f"`{end.name}` is read as keys of {f'`{label}`' if label else 'the other tables'}")
            label = suggested_label(end.name)
        options.append(end_option(end.role, next(iter(header.names), ""), header, place, label))
    note(
        f"{header.where}: warning: {' and '.join(findings)}, although the names differ; "
        f"if other nodes are meant, start over with {' '.join(options)}"
    )


def _names_another_kind(end: Field, names: Sequence[str], tables: Sequence[Table]) -> bool:
    """Return whether an endpoint's name does not fit its nodes. ``names`` are those of both endpoints."""
    label = suggested_label(end.name)
    if not label or label.lower() in singulars(end.space):
        return False
    if named_pairs(names) and not kind_of(end.name):  # such as `score1` and `score2`
        return False
    if creates_nodes(end):
        return len({*map(kind_of, names)} - {""}) == 2
    for table in tables:
        # A table with the columns of both endpoints more likely holds relationships too, as tags beside ratings do.
        least = Naming.ENDING if {*names} <= {*table.names} else Naming.KEY
        if end.space in (table.space, ANY_SPACE) and table.naming(end.name, False) >= least:
            return False
    return True


def edge_list_labels(table: Table, places: Sequence[int]) -> Sequence[str]:
    """Return the labels for two columns of an edge list, or nothing if they seem to be no endpoints.

    They share the default label, which is the empty string here, unless their names speak of two kinds.
    """
    names = [table.names[place] for place in places]
    kinds = [kind_of(name) for name in names]
    if "id" in map(str.lower, names) and any(kinds):  # the row's own id beside `film_id`
        return ()
    if suggested_label(names[0]) == suggested_label(names[1]) or any(map(names_role, names)):
        return "", ""
    if not any(kinds):  # under one label, user 1 and film 1 would be the same node
        return [PLACEHOLDER if all(map(table.has_numbers, places)) else ""] * 2
    return kinds if all(kinds) else ()  # not the stars beside `film_id`
