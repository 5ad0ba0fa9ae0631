"""Compare the nodes of a source with those of the graph, by the keys that they store."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from functools import reduce

import numpy as np

from memoradb.core.columnar.columns import Column, IntArray
from memoradb.core.errors import ArgumentError, ConfigurationError
from memoradb.core.numeric.array_sets import is_in
from memoradb.core.numeric.arrays import distinct
from memoradb.core.semantics import type_name
from memoradb.storage.view import Element

from ...hints import Use, Word
from ...mapping.rows import NodeRows
from ...values.ids import ANY_SPACE, Keys, shown
from ..graph import Graph, joined_ids
from ..key_index import SEVERAL, KeyIndex, keys_in
from ..ledger import Ledger
from ..loader import columns_at
from ..ownership import Group, Kind, owners
from .difference import Difference

_NODE = Element.NODE


def require_key(rows: NodeRows) -> None:
    """Raise ``ConfigurationError`` unless each row of a part stores a key."""
    if not rows.count:
        return
    label = ":".join(rows.labels.options[0 if rows.labels.codes is None else int(rows.labels.codes[0])])
    if not rows.key_properties:
        nodes = f"the nodes `{label}`" if label else f"the nodes of {rows.describe(0, '').file}"
        raise ConfigurationError(
            f"An update finds nodes by their key, but {nodes} store none. A row's number is no key.",
            hint=f"Name a column with `key` in a plan, or for files with {Use('key', Word('LABEL=COLUMN'))}. "
            f"If the source has ids that are not stored, add {Use('id_property', Word('NAME'))}.",
        )
    if rows.keys is not None and (is_missing := rows.keys.missing()).any():
        row = rows.describe(int(is_missing.argmax()), "the key is missing, so an update cannot find the row's node")
        raise ArgumentError(f"{row}.", hint="Give each row a key, or choose another one.")


class NodeComparison:
    """Finds the node of each row. If the source owns none, it adopts one that has the label and the key."""

    def __init__(self, ledger: Ledger, difference: Difference, retyped: Collection[str], keeps_columns: bool) -> None:
        self._ledger, self._difference = ledger, difference
        self._graph: Graph = ledger.graph
        self._retyped, self._keeps_columns = retyped, keeps_columns
        self.groups = ledger.record.made.of(_NODE)
        self._by_space: dict[tuple[str, tuple[str, ...]], KeyIndex] = {}
        self._by_label: dict[tuple[str, tuple[str, ...]], KeyIndex] = {}
        self._keys = {group.kind.space: (group.kind.space, group.kind.key) for group in self.groups if group.kind.key}
        """For each id space, that of its nodes and the properties that have its ids."""
        self.adopted: list[IntArray] = []

    @property
    def memory_bytes(self) -> int:
        return sum(index.memory_bytes for index in (*self._by_space.values(), *self._by_label.values()))

    def release(self) -> None:
        """Free the indexes."""
        self._by_space, self._by_label = {}, {}

    def _owned(self, space: str, key: tuple[str, ...]) -> KeyIndex:
        if (space, key) not in self._by_space:
            index = self._by_space[space, key] = KeyIndex()
            for group in self.groups:
                if group.kind.space == space and group.kind.key:
                    index.add_stored(self._graph, group.ids(), group.kind.key if self._is_renamed(group, key) else key)
        return self._by_space[space, key]

    def _is_renamed(self, group: Group, key: tuple[str, ...]) -> bool:
        """Return whether a key has a column that a group's nodes lack, which then stands for that of their own key."""
        new = set(key).difference(group.kind.key) if len(key) == len(group.kind.key) else ()
        return any(not columns_at({name: self._graph.values(_NODE, group.ids(), name)}, None) for name in new)

    def _unmatched(self, label: str, key: tuple[str, ...]) -> KeyIndex:
        """Index the nodes of a label, except those that the source has made under it with a key."""
        if (label, key) not in self._by_label:
            ids = self._graph.labelled(label)
            keyed = [group for group in self.groups if group.kind.key and label in group.kind.names]
            self._by_label[label, key] = KeyIndex.of(self._graph, ids[owners(keyed, ids) < 0], key)
        return self._by_label[label, key]

    def kept(self, space: str, keys: Keys) -> IntArray:
        """Return the id of the node that the source has made for each key, or else -1 or ``SEVERAL``."""
        places = [place for name, place in self._keys.items() if space in (name, ANY_SPACE)]
        return reduce(np.maximum, (self._owned(*place).find(keys) for place in places), np.full(len(keys), -1))

    def compare(self, rows: NodeRows) -> IntArray:
        """Add what differs in a part, and return the id of each row's node."""
        require_key(rows)
        if not rows.count:
            return np.zeros(0, np.int64)
        self._keys |= {space: (rows.space, key) for space, key in rows.other_keys.items()}
        keys = keys_in(rows.columns, rows.key_properties)
        ids = self._owned(rows.space, rows.key_properties).find(keys)
        for labels, at in rows.labels.groups(rows.count):
            kind, at = Kind.of(rows, labels), np.arange(rows.count) if at is None else at
            if labels and len(unknown := at[ids.take(at) == -1]):
                ids[unknown] = self._adopt(kind, keys.take(unknown))
            if len(doubled := at[ids.take(at) == SEVERAL]):
                raise ConfigurationError(
                    f"Several nodes `{':'.join(labels)}` have the key {shown(keys.key(int(doubled[0])))}, so an update "
                    "cannot tell which one is meant.",
                    hint="Delete or merge the doubles, or import into a new directory.",
                )
            known, new = at[ids.take(at) >= 0], at[ids.take(at) < 0]
            if len(known):
                columns = columns_at(rows.columns, None if len(known) == rows.count else known)
                self._compare_known(kind, ids.take(known), columns, rows)
            if len(new):
                ids[new] = self._difference.add_nodes(kind, len(new), columns_at(rows.columns, new))
        return ids

    def _adopt(self, kind: Kind, keys: Keys) -> IntArray:
        ids = self._unmatched(kind.names[0], kind.key).find(keys)
        if not (ids >= 0).any():
            return ids
        ids[is_in(ids, joined_ids(self.adopted))] = -1  # another table of the source has the same key
        for record in self._ledger.others:
            if (is_foreign := owners(record.made.of(_NODE), ids) >= 0).any():
                raise ConfigurationError(
                    f"The node `{kind.names[0]}` with the key {shown(keys.key(int(is_foreign.argmax())))} comes from "
                    f"another source, {record.name}.",
                    hint=f"If this is a new version of that source, add {Use('name', record.name)}. "
                    "Otherwise give its nodes another label.",
                )
        self.adopted.append(ids[ids >= 0])
        return ids

    def _compare_known(self, kind: Kind, ids: IntArray, columns: Mapping[str, Column], rows: NodeRows) -> None:
        difference, properties = self._difference, set(columns)
        for key, column in columns.items():
            step = difference.set_values(_NODE, ids, key, column)
            if step and key in kind.key and key not in rows.declared and key not in self._retyped:
                self._check_type(kind, key, step.ids[:1], step.columns[key])
        for label in kind.names:
            difference.set_label(ids[~self._graph.have_label(ids, label)], label, is_present=True)
        numbers = owners(self.groups, ids)
        for number in distinct(numbers[numbers >= 0]).tolist():
            group, own = self.groups[number], ids[numbers == number]
            for key in set(group.properties).difference(columns):
                if self._keeps_columns and key not in rows.columns:
                    properties.add(key)
                else:
                    difference.set_values(_NODE, own, key, None)
            for label in set(group.kind.names).difference(kind.names):
                difference.set_label(own[self._graph.have_label(own, label)], label, is_present=False)
        difference.keep(kind, ids, tuple(properties))

    def _check_type(self, kind: Kind, key: str, first: IntArray, values: Column) -> None:
        before = self._graph.values(_NODE, first, key).item(0)
        stored, given = type_name(before), type_name(values.item(0))
        if before is not None and stored != given:
            raise ArgumentError(
                f"The key `{key}` of `{':'.join(kind.names)}` is stored as {stored}, but the source now has {given}.",
                hint=f"Correct the source, or change the type with {Use('retype', key)}.",
            )

    def missing(self) -> Sequence[tuple[int, IntArray]]:
        """After the last part, return for each of the ``groups`` how many nodes exist, and those that no row has."""
        kept = self._difference.kept(_NODE)
        found: list[tuple[int, IntArray]] = []
        for group in self.groups:
            ids = group.ids()
            absent = ids[~is_in(ids, kept)]
            missing = absent[self._graph.exist(_NODE, absent)]
            found.append((len(ids) - len(absent) + len(missing), missing))
        return found
