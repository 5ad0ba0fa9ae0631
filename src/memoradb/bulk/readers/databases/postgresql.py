"""Read PostgreSQL, in a session like that of ``pg_dump``.

A table's ``SELECT`` also gives the rows of its partitions and of the tables that inherit from it. Each such row is read
once: with its own table if that is imported, and otherwise with its parent.

A foreign key with a ``PERIOD`` may name several rows, so the pairs of its join are offered as a table of their own.

A row of a table that inherits gets its parent's label too, and only that if it is in another schema. If such rows
repeat the keys of their parent ``sale``, they come from ``sale children``, without a key.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Any, Final

from ...values.columns import named
from .alchemy import AlchemySnapshot
from .readings import INTEGER, PLAIN, TEXT, Declared, Misfit, Reading, decimal_reading, outside, sqlalchemy
from .snapshot import Reference, Referred, TableSchema

_FETCH_BYTES_MAX: Final = 1 << 23
"""What one fetch may take if all its rows are as large as the table's largest."""
_INSUFFICIENT_PRIVILEGE: Final = "42501"

_SESSION: Final = """
    SELECT set_config(name, wanted, true) FROM pg_settings JOIN (VALUES
        ('statement_timeout', '0'), ('lock_timeout', '0'), ('idle_in_transaction_session_timeout', '0'),
        ('transaction_timeout', '0'), ('DateStyle', 'ISO'), ('IntervalStyle', 'iso_8601'), ('extra_float_digits', '3'),
        ('synchronize_seqscans', 'off'),  -- or a scan may start in the middle, and give the rows in another order
        ('row_security', 'off')           -- a policy then gives an error, instead of fewer rows
    ) AS given (name, wanted) USING (name) WHERE name != 'row_security' OR source != 'client'
"""
_INHERITANCE: Final = """
    SELECT child.oid, child.relname, child.relispartition, pg_table_is_visible(child.oid),
        array(SELECT inhparent FROM pg_inherits WHERE inhrelid = child.oid ORDER BY inhseqno)
    FROM pg_class AS child
    WHERE relkind IN ('r', 'p', 'f') AND (relhassubclass OR oid IN (SELECT inhrelid FROM pg_inherits))
"""
_WITH_PERIODS: Final = """
    SELECT DISTINCT relname FROM pg_constraint JOIN pg_class ON pg_class.oid = conrelid
    WHERE contype = 'f' AND to_jsonb(pg_constraint) @> '{"conperiod": true}' AND pg_table_is_visible(conrelid)
"""
_OID: Final = "SELECT CAST(quote_ident(:table) AS regclass)::oid"
_COLUMNS: Final = """
    WITH RECURSIVE resolved (position, name, type, modifier, rules, is_array) AS (
        SELECT attnum, attname, atttypid, atttypmod, attcollation, false FROM pg_attribute
        WHERE attrelid = CAST(quote_ident(:table) AS regclass) AND attnum > 0 AND NOT attisdropped
      UNION ALL  -- from a domain to its type, and from an array to its items
        SELECT position, name, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END,
            CASE typtype WHEN 'd' THEN typtypmod ELSE modifier END, rules, is_array OR typtype != 'd'
        FROM resolved JOIN pg_type ON oid = type WHERE typtype = 'd' OR typcategory = 'A'
    )
    SELECT name, typname, format_type(type, -1), is_array, coalesce(collisdeterministic, true),
        information_schema._pg_numeric_precision(type, modifier), information_schema._pg_numeric_scale(type, modifier)
    FROM resolved JOIN pg_type ON pg_type.oid = type LEFT JOIN pg_collation ON pg_collation.oid = rules
    WHERE typtype != 'd' AND typcategory != 'A' ORDER BY position
"""
_FOREIGN_KEYS: Final = """
    SELECT conrelid, CASE WHEN pg_table_is_visible(confrelid) THEN relname ELSE CAST(confrelid AS regclass)::text END,
        array(SELECT attname::text FROM unnest(conkey) WITH ORDINALITY AS key (number, position)
              JOIN pg_attribute ON attrelid = conrelid AND attnum = number ORDER BY position),
        array(SELECT attname::text FROM unnest(confkey) WITH ORDINALITY AS key (number, position)
              JOIN pg_attribute ON attrelid = confrelid AND attnum = number ORDER BY position),
        to_jsonb(pg_constraint) @> '{"conperiod": true}'  -- the column is new in version 18
    FROM pg_constraint JOIN pg_class ON pg_class.oid = confrelid
    WHERE contype = 'f' AND conparentid = 0 AND conrelid = ANY(CAST(:tables AS oid[])) ORDER BY conname
"""
"""Leaves out the copies that PostgreSQL makes of a foreign key for each partition on either side."""


@dataclass(frozen=True)
class _Cast:
    """Selects a column in another type, or an array with items of it."""

    type: str

    def __call__(self, column: Any) -> Any:
        return column.op("::", precedence=100)(sqlalchemy.literal_column(self.type))


_AS_TEXT: Final = _Cast("text")
_TEXT: Final = Reading(selected=_AS_TEXT, is_text=True)
_STRING: Final = Reading(comparison="text")
_JSON: Final = Reading("json", _AS_TEXT, is_text=True)


def _dated(encoded: Any, last: str) -> Reading:
    """Python has neither `infinity` nor the years before 1 and after 9999. Only those values then stay text."""
    return Reading(unless=Misfit(outside("'0001-01-02'", f"'{last}'"), Reading(encoded, _AS_TEXT)))


_READINGS: Final = {
    **dict.fromkeys(("int2", "int4", "int8", "oid"), INTEGER),
    **dict.fromkeys(("bool", "float4", "float8", "bytea"), PLAIN),
    **dict.fromkeys(("text", "varchar", "name"), _STRING),
    "bpchar": Reading(selected=_AS_TEXT),  # without the padding, which its comparison ignores
    "uuid": Reading(selected=_AS_TEXT, comparison="uuid"),
    "money": decimal_reading(None, None, _Cast("numeric")),
    "date": _dated("date", "9999-12-31"),
    "timestamp": _dated("datetime", "9999-12-31 23:59:59.999999"),
    "timestamptz": _dated("datetime", "9999-12-30"),  # any zone keeps this within the year
    "time": Reading(unless=Misfit(outside("'00:00'", "'23:59:59.999999'"), _TEXT)),
    "timetz": Reading(unless=Misfit(lambda column: _AS_TEXT(column).op("~")(sqlalchemy.literal("^24")), _TEXT)),
    "interval": Reading("duration", _AS_TEXT),  # the driver would make 30 days of a month
    "json": _JSON,
    "jsonb": _JSON,
    "inet": TEXT,  # a cast would add /32
}
"""By the name in ``pg_type``. ``numeric`` depends on its precision, and any other type is read as its text."""
_MEASURED: Final = frozenset(("text", "character varying", "bytea"))
"""The types whose size is known without unpacking a value."""


@dataclass(eq=False)
class _Member:
    """A table that inherits or is inherited from."""

    oid: int
    name: str
    is_listed: bool
    """Whether it is among the ``tables``. Partitions and the tables of other schemas are not."""
    is_partition: bool
    parents: list[_Member] = field(default_factory=list)
    children: list[_Member] = field(default_factory=list)

    def ancestors(self) -> Iterator[_Member]:
        for parent in self.parents:
            yield parent
            yield from parent.ancestors()

    def descendants(self) -> Iterator[_Member]:
        for child in self.children:
            yield child
            yield from child.descendants()

    def wards(self, apart: Collection[str]) -> list[_Member]:
        """Return the descendants whose rows come with none of the tables that are read ``apart``."""
        others = [one for one in self.descendants() if one.is_listed and one.name in apart]
        taken = {*others, *(inner for one in others for inner in one.descendants())}
        return [one for one in dict.fromkeys(self.descendants()) if one not in taken]


@dataclass(frozen=True)
class _Overlaps:
    """The pairs of rows that a foreign key with a period joins. Each side is the key of a table."""

    reference: Reference
    sides: tuple[Reference, Reference]

    @staticmethod
    def of(table: str, key: tuple[str, ...], reference: Reference) -> _Overlaps:
        start = Reference(tuple(f"from {column}" for column in key), table, key)
        end = replace(reference, columns=tuple(f"to {column}" for column in reference.target_columns))
        return _Overlaps(reference, (start, end))

    def joined(self, source: Any, target: Any) -> Any:
        """Return the statement that gives the pairs."""
        pairs = zip(self.reference.columns, self.reference.target_columns, strict=True)
        *others, (ours, theirs) = ((source.c[own], target.c[other]) for own, other in pairs)
        selected = (
            table.c[column].label(name)
            for table, side in zip((source, target), self.sides, strict=True)
            for name, column in zip(side.columns, side.target_columns, strict=True)
        )
        return sqlalchemy.select(*selected).where(ours.op("&&")(theirs), *(own == other for own, other in others))


class PostgresSnapshot(AlchemySnapshot):
    """The ``Snapshot`` of a database in PostgreSQL."""

    def __init__(self, url: str) -> None:
        self._family: dict[str, _Member] = {}
        self._remainders: dict[str, str] = {}
        """The parent of each table that we make of its children in other schemas, since their keys repeat."""
        self._wholes: dict[str, str] = {}
        """The table that has the rows of each partition."""
        self._overlaps: dict[str, _Overlaps] = {}
        self._chosen: Collection[str] = ()
        super().__init__(url)
        self._chosen = self.tables

    def _begin(self) -> None:
        self._connection.exec_driver_sql("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY")
        self._connection.exec_driver_sql(_SESSION)

    def _hint_for(self, error: Any) -> str | None:
        if getattr(error, "sqlstate", None) != _INSUFFICIENT_PRIVILEGE:
            return None
        return (
            "Use a role that may read all rows, or write a plan that names only what it may read. If a policy of "
            "row security hides rows and you accept that, add ?options=-crow_security=on to the URL."
        )

    # --- tables

    def _correct_listing(self) -> None:
        inspector = self._inspector
        self.derived += sorted((*inspector.get_materialized_view_names(), *inspector.get_foreign_table_names()))
        others = set(inspector.get_schema_names()) - {inspector.default_schema_name, "information_schema"}
        if others := sorted(schema for schema in others if inspector.get_table_names(schema)):
            way = "to import one, add ?options=-csearch_path=NAME to the URL"
            self.notes.append(f"left out the schemas {named(others)}; {way}")
        self._find_families()
        for name, member in self._family.items():
            if not all(ward.is_partition for ward in member.wards(self.tables)):
                self.notes.append(f"`{name}` has the rows of its children in other schemas, without their own columns")
            if self._repeats_keys(member):
                self._remainders[f"{name} children"] = name
        self._find_overlaps()
        self.tables += (*self._remainders, *self._overlaps)

    def _find_overlaps(self) -> None:
        for table in sorted(set(self._connection.exec_driver_sql(_WITH_PERIODS).scalars()).intersection(self.tables)):
            key = self._key(table)
            for _, target, own, others, has_period in self._foreign_keys([self._oid(table)]):
                if has_period and key and target in self.tables:
                    reference = Reference(tuple(own), target, tuple(others))
                    self._overlaps[f"{table} {' '.join(own[:-1])}"] = _Overlaps.of(table, key, reference)
                elif has_period:
                    cause = f"`{target}` is not among the tables" if key else "that table has no primary key"
                    self.notes.append(f"the foreign key {named(own)} of `{table}` makes no links, since {cause}")

    def _oid(self, table: str) -> int:
        return self._connection.scalar(sqlalchemy.text(_OID), {"table": table})

    def _key(self, table: str) -> tuple[str, ...]:
        return tuple(self._inspector.get_pk_constraint(table)["constrained_columns"])

    def _foreign_keys(self, oids: list[int]) -> list[Any]:
        return self._connection.execute(sqlalchemy.text(_FOREIGN_KEYS), {"tables": oids}).all()

    def _find_families(self) -> None:
        rows = self._connection.exec_driver_sql(_INHERITANCE).all()
        members: dict[int, _Member] = {}
        for oid, name, is_partition, is_visible, _ in rows:
            if is_visible and is_partition and name in self.tables:
                self.tables.remove(name)
            members[oid] = _Member(oid, name, is_visible and name in self.tables, is_partition)
        for oid, *_, parents in rows:
            for parent in map(members.__getitem__, parents):
                members[oid].parents.append(parent)
                parent.children.append(members[oid])
        self._family = {member.name: member for member in members.values() if member.is_listed}
        for name, member in self._family.items():
            self._wholes |= {
                one.name: name for one in member.descendants() if one.is_partition and one.name not in self.tables
            }

    def _repeats_keys(self, member: _Member) -> bool:
        """Return whether a table's key is not unique among the rows that come with it. Inheritance allows that."""
        wards = member.wards(self.tables)
        key = self._key(member.name)
        if not key or all(ward.is_partition for ward in wards):
            return False
        source = sqlalchemy.table(member.name, *map(sqlalchemy.column, key))
        repeated = sqlalchemy.select(1).select_from(source).where(_stored_in([member, *wards]))
        statement = repeated.group_by(*source.c).having(sqlalchemy.func.count() > 1).limit(1)
        with suppress(sqlalchemy.exc.ProgrammingError), self._connection.begin_nested():
            return self._connection.scalar(statement) is not None
        return False  # the role may not read it, which is an error only if it is imported

    def choose(self, tables: Collection[str]) -> None:
        self._chosen = tables

    def _source(self, table: str, alias: str) -> Any:
        if overlaps := self._overlaps.get(table):
            start, end = overlaps.sides
            return overlaps.joined(self._source(start.table, "start"), self._source(end.table, "end")).subquery(alias)
        columns = map(sqlalchemy.column, self._columns[table])
        return sqlalchemy.table(self._remainders.get(table, table), *columns).alias(alias)

    def _select(self, table: str, source: Any, *selected: Any) -> Any:
        statement = super()._select(table, source, *selected)
        member = self._family.get(self._remainders.get(table, table))
        if member is None:
            return statement
        wards = member.wards(self._chosen)
        if table in self._remainders:
            return statement.where(_stored_in(wards))
        if any(self._remainders.get(name) == table for name in self._chosen):
            wards = []
        if len(wards) == len(set(member.descendants())):
            return statement
        return statement.where(_stored_in([member, *wards]))

    def _constraints(self, table: str) -> TableSchema:
        if overlaps := self._overlaps.get(table):
            return TableSchema(table, (), (), overlaps.sides)
        name = self._remainders.get(table, table)
        key = () if table != name else self._key(name)
        if (member := self._family.get(name)) is None:
            member = _Member(self._oid(name), name, is_listed=True, is_partition=False)
        ancestors = [*([member] if table != name else []), *dict.fromkeys(member.ancestors())]
        relatives = [member, *ancestors, *member.wards(self.tables)]
        # PostgreSQL checks a foreign key in the partitions of its table, but not in the tables that inherit.
        covers_all = table == name and all(child.is_partition for child in member.children)
        columns = self._declared(table).keys()
        references: dict[Reference, None] = {}
        found = self._foreign_keys([one.oid for one in relatives])
        for owner, target, own, others, has_period in sorted(found, key=lambda row: row[0] != member.oid):
            if columns >= set(own) and not has_period:
                whole = self._wholes.get(target) or target
                references.setdefault(Reference(tuple(own), whole, tuple(others), covers_all and owner == member.oid))
        names = tuple(one.name for one in ancestors if one.is_listed)
        return TableSchema(table, (), key, tuple(references), ancestors=names)

    # --- columns

    def _declared(self, table: str) -> dict[str, Declared]:
        declared: dict[str, Declared] = {}
        if overlaps := self._overlaps.get(table):
            for side in overlaps.sides:
                self.describe(side.table)
                declared |= zip(
                    side.columns, map(self._columns[side.table].__getitem__, side.target_columns), strict=True
                )
            return declared
        found = self._connection.execute(sqlalchemy.text(_COLUMNS), {"table": self._remainders.get(table, table)})
        for name, type, spelled, is_array, is_deterministic, precision, scale in found:
            reading = decimal_reading(precision, scale) if type == "numeric" else _READINGS.get(type, _TEXT)
            if not is_deterministic:
                reading = replace(reading, comparison="")
            declared[name] = Declared(spelled, _TEXT if is_array and reading is _JSON else reading, is_array)
        return declared

    def _value(self, declared: Declared, column: Any) -> Any:
        selected = declared.reading.selected
        if declared.is_array:  # also for a domain over an array, which the driver does not know
            return _Cast(f"{selected.type if isinstance(selected, _Cast) else declared.type}[]")(column)
        return selected(column)

    def _finding(self, table: str, source: Any, reference: Reference, target: Any, *selected: Any) -> Any:
        conditions: list[Any] = []
        for own, other in zip(reference.columns, reference.target_columns, strict=True):
            ours, theirs = self._columns[table][own], self._columns[reference.table][other]
            # A foreign key is checked by the operator of the key's type, which `citext = text` would not choose.
            is_cast = ours.type != theirs.type and ours.reading.comparison == "text"
            conditions.append(target.c[other] == (_Cast(theirs.type)(source.c[own]) if is_cast else source.c[own]))
        statement = sqlalchemy.select(*selected).select_from(target).where(*conditions).correlate(source)
        member = self._family.get(reference.table)
        is_inherited = member is not None and not all(child.is_partition for child in member.children)
        return statement.with_hint(target, "ONLY", "postgresql") if is_inherited else statement

    def _exactly(self, value: Any) -> Any:
        return _AS_TEXT(value).collate("C")

    def _rows_at_once(self, table: str, columns: Collection[str | Referred]) -> int:
        """A fetch costs a round trip, so it takes as many rows as are certain to fit."""
        source, func = self._source(table, "own"), sqlalchemy.func
        sizes: list[Any] = []
        for name, (type, reading, is_array) in self._columns[table].items():
            if name in columns and type in _MEASURED and not is_array:
                sizes.append(func.max(func.octet_length(source.c[name])))
            elif name in columns and (is_array or reading.is_text):
                sizes.append(func.max(func.pg_column_size(source.c[name])))
        largest = self._connection.execute(self._select(table, source, *sizes)).one() if sizes else ()
        return 1 + _FETCH_BYTES_MAX // (1 + sum(filter(None, largest)))


def _stored_in(members: Collection[_Member]) -> Any:
    """Return the condition that a row lies in one of some tables."""
    oids = ",".join(str(member.oid) for member in members)
    return sqlalchemy.literal_column(f"tableoid = ANY('{{{oids}}}')")
