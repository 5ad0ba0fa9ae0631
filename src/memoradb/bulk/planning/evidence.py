"""Judge by names and by all values whether a column holds the keys of a table.

A name proposes a link, and the values must confirm it. Values alone are evidence only if they are no small numbers,
which nearly every table has as keys. What is less than clear is a doubt, and the user decides.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import cache
from typing import Final

from msgspec import Struct

from ..hints import counted_rows
from ..mapping.header import Field, Role
from ..values.ids import zeros_differ
from ..values.names import is_key_name, plain_name, stem_of, words_of
from ..values.type_guesses import NULL_MARKERS
from .endpoint_labels import is_id_name, names_role
from .references import Naming, Sample, Table, are_nearly_all, are_texts, holds_most, holds_nearly_all, usual_ends

TARGETS_MAX: Final = 4
"""The most tables that are named for one column. Only the first is proposed."""
_SIBLINGS: Final = "the two tables may both refer to a third"


class Finding(Struct):
    """A column of a table that may hold the values of a column of another, or of the same."""

    table: Table
    place: int
    target: Table
    key: int
    naming: Naming
    doubt: str = ""
    """What speaks against it. It is empty if the link is clear."""
    nulls: list[str] = []
    """The texts such as NULL that stand for no link."""
    dangling: int = 0
    """The number of rows with another value that names no node."""
    is_complete: bool = False
    """Whether every row names a node."""
    may_be_chance: bool = False
    """Whether the two columns may share their name and values without one referring to the other."""

    @property
    def is_likely(self) -> bool:
        """Whether it is clear, or the column is named after the table."""
        return not self.doubt or self.naming >= Naming.ENDING

    @property
    def linked(self) -> int:
        """The number of rows that name a node."""
        return self.table.known(self.place, self.target, self.key)

    @property
    def evidence(self) -> str:
        """What the data says, in words."""
        found = f"{self.linked:,} of {self.linked + self.dangling:,} values are in `{self.target.names[self.key]}`"
        return f"{found}, but {self.doubt}" if self.doubt else found


class Judge:
    """Finds the targets of columns among some tables of nodes.

    Only if it ``is_thorough`` does it look for values in the further columns of tables that no name points to.
    """

    def __init__(self, tables: Sequence[Table], is_thorough: bool) -> None:
        self._tables, self._is_thorough = tables, is_thorough
        self.is_own = cache(self._is_own_column)

    def examines(self, field: Field) -> bool:
        """Return whether to judge a column. A header with types says what it means, unless the user asks for links."""
        may_be_key = field.role is Role.PROPERTY and not field.array and field.type in (None, "string", "int", "long")
        return field.is_guessed or (may_be_key and self._is_thorough)

    def findings(self, table: Table, place: int) -> list[Finding]:
        """Return the clear target of a column, or else the doubtful ones, the likeliest first."""
        name = table.names[place]
        namings = {other: other.naming(name, other is table) for other in self._tables}
        best = max(namings.values())
        if len(self._tables) == 1 and not best:
            return []
        if best is not Naming.LABEL and self.is_own_id(table, place):
            return []
        if not (keys := table.sample(place)):
            return []
        for naming in (Naming.LABEL, Naming.ENDING):
            named = [other for other in self._tables if namings[other] is naming]
            if found := [finding for other in named for finding in self._named(table, place, other, naming)]:
                return self._settled(found)
        named = [other for other in self._tables if namings[other] is best]
        if best >= Naming.ENDING and named != [table]:  # `manager_id` may also name a row of another table
            return self._misfits(table, place, named)
        if not (found := list(self._same_names(table, place))):
            return self._settled(list(self._by_values(table, place, keys, self._tables)))
        return self._settled(found + self._rivals(table, place, found))

    def named_targets(self, table: Table, place: int) -> list[Table]:
        """Return the tables whose keys a column holds so surely that it can be an endpoint, even with some bad rows."""
        targets: list[Table] = []
        for finding in self.findings(table, place):
            if finding.key != finding.target.key or finding.may_be_chance:
                continue
            if finding.naming >= Naming.ENDING:
                is_sure = holds_most(finding.target, table.sample(place))
            else:
                # A table with the same column and only a part of its values is more often a sibling than the target.
                is_named = finding.naming is Naming.KEY
                is_sure = is_named and are_nearly_all(finding.linked, finding.linked + finding.dangling)
            if is_sure:
                targets.append(finding.target)
        return [target for target in targets if target.is_unique] or targets

    def is_own_id(self, table: Table, place: int) -> bool:
        """Return whether a column identifies its table's rows. An ``id`` that often repeats is that of another."""
        if place != table.key or not table.has_named_key:
            return False
        if table.is_keyed:
            return True
        return table.is_nearly_unique if self._is_thorough else table.seems_unique(place)

    # --- the columns that could be meant

    def _holding(self, table: Table, place: int, other: Table, every_column: bool) -> list[int]:
        """Return the columns that identify another table's rows and have most of a column's values, its key first."""
        keys = table.sample(place)
        found = [other.key] if holds_most(other, keys) else []
        for key in other.samples if every_column else ():
            is_stored = other.header.fields[key].role is Role.PROPERTY
            if key != other.key and is_stored and other.may_identify(key, keys) and holds_most(other, keys, key):
                found.append(key)
        return [key for key in found if (other, key) != (table, place)]

    def _named(self, table: Table, place: int, other: Table, naming: Naming) -> Iterator[Finding]:
        """Yield the columns of a table that a column's name points to."""
        name = plain_name(table.names[place])
        # Reading further columns takes time, and is needless if the table's own id has all values.
        has_rival = any(name.endswith(plain_name(own)) for own in other.names if own != other.names[other.key])
        if other.has_named_key and not has_rival and self._holding(table, place, other, every_column=False):
            if not (finding := self._checked(table, place, other, other.key, naming)).doubt:
                yield finding
                return
        keys = self._holding(table, place, other, every_column=True)
        keys = [key for key in keys if key == other.key or self.is_own(other, key)]
        found = [self._checked(table, place, other, key, naming) for key in keys]
        found = [finding for finding in found if not finding.doubt] or found
        # `team_id` means the column of that name rather than a row number, and `id` rather than a column of ranks.
        alike = [one for one in found if is_key_name(own := other.names[one.key]) and name.endswith(plain_name(own))]
        alike.sort(key=lambda finding: -len(other.names[finding.key]))
        by_key = [finding for finding in found if finding.key == other.key and other.has_named_key]
        yield from alike[:1] or by_key or found

    def _same_names(self, table: Table, place: int) -> Iterator[Finding]:
        """Yield the columns of the same name in other tables, as ``cust_id`` is in customers and in orders.

        A name that does not end like a key must be the other table's key and begin with its label, as ``set_num`` does.
        """
        name, keys = table.names[place], table.sample(place)
        others = self._tables
        if not (is_key_name(name) and stem_of(name)):
            kind = "".join(words_of(name)[:-1])
            others = [other for other in others if kind in other.kinds and other.place_of(name) == other.key]
        for other in others:
            key = other.place_of(name)
            if other is table or key is None or (key != other.key and not self._is_thorough):
                continue
            if other.counts_rows(key) and (table.counts_rows(place) or key != other.key):
                continue  # both are row numbers, or the other table has an id of its own
            if not holds_most(other, keys, None if key == other.key else key):
                continue
            finding = self._checked(table, place, other, key, Naming.KEY)
            finding.may_be_chance = key != other.key or (place == table.key and table.is_unique)
            if table.numbers_rows(place):
                finding.doubt = finding.doubt or "they may be row numbers"
            elif finding.may_be_chance:
                finding.doubt = finding.doubt or _SIBLINGS
            yield finding

    def _rivals(self, table: Table, place: int, same_names: Sequence[Finding]) -> list[Finding]:
        """Find the third table that columns of the same name may all refer to, and if there is one, doubt those."""
        name = table.names[place]
        if any(finding.target.ends_like(name) for finding in same_names):
            return []
        others = [other for other in self._tables if other is not table and other.ends_like(name)]
        rivals = list(self._by_values(table, place, table.sample(place), others))
        if rivals:
            for finding in same_names:
                finding.doubt = finding.doubt or _SIBLINGS
                finding.may_be_chance = True
        return rivals

    def _by_values(self, table: Table, place: int, keys: Sample, others: Sequence[Table]) -> Iterator[Finding]:
        """Yield the columns of some tables that have a column's values, although no name says so."""
        name, is_text = table.names[place], are_texts(keys)
        is_end = place in usual_ends(table)
        is_named = is_id_name(name) or is_end or (bool(stem_of(name)) and names_role(name))
        if not others or not (is_text or is_named or is_key_name(name) or self._is_thorough):
            return
        if table.counts_rows(place) or (place == table.key and table.is_unique and not is_end):
            return
        for other in others:
            every_column = is_end or (self._is_thorough and (is_text or is_key_name(name)))
            is_other_type = is_text if other.has_numbers(other.key) else table.has_numbers(place)
            if is_other_type and not every_column:
                continue
            for key in self._holding(table, place, other, every_column):
                is_key = key == other.key
                if not holds_nearly_all(other, keys, None if is_key else key) or not self.is_own(other, key):
                    continue
                if not (is_key or other.values(key).share == 1):
                    continue
                if not is_text and not self._may_be_ids(keys, other, key, is_named):
                    continue
                finding = self._checked(table, place, other, key, Naming.NONE)
                if not finding.linked or (finding.doubt and not (is_text or is_named or is_key_name(name))):
                    continue  # neither the name nor the values speak for it
                unnamed = "the name points to no table"
                if other is not table and other.ends_like(name):
                    unnamed = "the name is only a part of the table's"
                if not is_text:
                    finding.doubt = finding.doubt or f"numbers can agree by chance, and {unnamed}"
                elif other is table or not (is_end or (len(keys) > 1 and (is_key or is_id_name(other.names[key])))):
                    finding.doubt = finding.doubt or unnamed
                yield finding

    def _may_be_ids(self, keys: Sample, other: Table, key: int, is_named: bool) -> bool:
        """Return whether numbers are worth a doubt. Counts and flags fit any table that numbers its rows."""
        if key != other.key and not is_key_name(other.names[key]):
            return False
        own_ids = list(filter(other.is_own_name, other.names))
        if other.names[key] not in own_ids and other.counts_rows(key) and (own_ids or not is_named):
            return False  # these are mere row numbers
        if not other.has_numbers(key):
            return True  # codes such as 001-1 are no counts
        is_varied = len(keys) > 2 or not (other.numbers_rows(key) or keys.keys() <= {0, 1})
        return is_named or (is_varied and _reach_far(keys, other, key))

    def _is_own_column(self, table: Table, place: int) -> bool:
        """Return False for a column that names the rows of another table, and is unique only by chance."""
        name = table.names[place]
        return all(other.naming(name, False) < Naming.ENDING for other in self._tables if other is not table)

    # --- checks of all rows

    def _checked(self, table: Table, place: int, other: Table, key: int, naming: Naming) -> Finding:
        unknown = table.unknown(place, other, key)
        finding = Finding(table, place, other, key, naming, is_complete=not unknown)
        finding.nulls = sorted(value for value in unknown if isinstance(value, str) and value in {"", *NULL_MARKERS})
        dangling = [value for value in unknown if value is not None and value not in finding.nulls]
        finding.dangling = sum(unknown[value] for value in dangling)
        if repeats := other.values(key).repeats:
            finding.doubt = (
                f"that repeats in {counted_rows(repeats)}, and a value that several nodes have makes no link"
            )
        elif dangling:
            finding.doubt = f"{counted_rows(finding.dangling)} would be bad, such as one with {str(dangling[0])[:40]!r}"
        elif naming is Naming.LABEL and _may_be_amount(table, place, other, key):
            finding.doubt = "the numbers may be amounts"
        return finding

    def _settled(self, found: list[Finding]) -> list[Finding]:
        """Keep the one clear finding, or else doubt them all."""
        clear = [finding for finding in found if not finding.doubt]
        if len(clear) == 1:
            return clear
        for finding in clear:
            rival = next(other for other in clear if other is not finding)
            finding.doubt = f"they also fit `{rival.target.names[rival.key]}` of `{rival.target.label}`"
        found.sort(key=_rank)
        return found[:TARGETS_MAX]

    def _misfits(self, table: Table, place: int, named: Sequence[Table]) -> list[Finding]:
        """Explain why an id that is named after a table does not hold its keys."""
        other, keys = named[0], table.sample(place)
        key = other.place_of(table.names[place])
        key = other.key if key is None else key
        if not is_id_name(table.names[place]) or (other, key) == (table, place):
            return []
        finding = self._checked(table, place, other, key, Naming.ENDING)
        if pairs := other.lookalikes(keys):
            finding.doubt = zeros_differ(*pairs[0])
        finding.doubt = finding.doubt or "that does not identify every row"
        return [finding]


def _rank(finding: Finding) -> tuple[bool, bool, int]:
    """Order the targets of a doubt, the best first."""
    target = finding.target
    is_alike = target is not finding.table and target.ends_like(finding.table.names[finding.place])
    # Of the tables that have the values, the one with the fewest others explains them best.
    return not is_alike, not finding.is_complete, len(target.values(finding.key).ids)


def _may_be_amount(table: Table, place: int, other: Table, key: int) -> bool:
    """Return whether a column such as ``goals`` or ``rating`` may only share its name with a table of them."""
    name = table.names[place]
    if is_key_name(name) or not table.has_numbers(place) or not other.numbers_rows(key):
        return False
    is_plural = "".join(words_of(name)) == "".join(words_of(other.label)) and len(other.kinds) > 1
    return is_plural or not _reach_far(table.sample(place), other, key)


def _reach_far(keys: Sample, other: Table, key: int) -> bool:
    """Return whether some numbers reach the second half of a table's numbered rows, as references to them would."""
    return 2 * max((number for number in keys if isinstance(number, int)), default=0) >= len(other.values(key).ids)
