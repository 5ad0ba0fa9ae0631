"""Find the columns that an entry of a plan names, or explain why there is none."""

from __future__ import annotations

from memoradb.core.errors import ArgumentError

from ..hints import did_you_mean
from ..values.names import plain_name
from .header import Header
from .mappings import Mapping
from .nested_arrays import is_within
from .plan import ColumnName, ColumnNames, Entry, columns_in


def find_places(entry: Entry, mapping: Mapping, names: ColumnNames) -> tuple[int, ...]:
    """Return the positions of the columns of a key."""
    places = tuple(find_place(entry, mapping, column) for column in columns_in(names))
    if not places:
        raise misfit(entry, "a key needs at least one column.", None)
    return places


def find_place(entry: Entry, mapping: Mapping, column: ColumnName) -> int:
    """Return the position of a column of the table, or of a member of the mapping's array."""
    for place, path in mapping.members.items():
        if path == column:  # items that are no objects have the name of their array
            return place
    place = find_in_table(entry, mapping.header, column)
    if mapping.array is not None and place == mapping.array.place:
        members = ", ".join(f"`{path}`" for path in mapping.members.values())
        raise misfit(entry, f"`{column}` holds objects.", f"Name one of their members: {members[:500]}.")
    return place


def find_in_table(entry: Entry, header: Header, column: ColumnName) -> int:
    """Return the position of a column in a header. The files of one table may spell its name in different ways."""
    if isinstance(column, int):
        if 1 <= column <= len(header.table.columns):
            return column - 1
    else:
        names = [field.name for field in header.fields]
        for spellings in (header.columns, names):
            if column in spellings:
                return spellings.index(column)
        if plain_name(column) and plain_name(column) in (plain_names := list(map(plain_name, names))):
            return plain_names.index(plain_name(column))
        if member := next((name for name in header.columns if is_within(name, column)), None):
            hint = "A plan reads values and arrays. To link by the names of members, use keys() in MemQL afterwards."
            raise misfit(entry, f"`{column}` is an object, whose members are columns such as `{member}`.", hint)
    hint = did_you_mean(column, list(filter(None, header.columns)), "columns")
    array = next((name for name in header.columns if name and is_within(str(column), name)), None)
    if array is not None and len(header.columns) == len(header.table.columns):
        hint = f'If `{array}` holds arrays of objects, add each = "{array}".'
    raise misfit(entry, f"{header.where} has no column `{column}`.", hint)


def misfit(entry: Entry, problem: str, hint: str | None) -> ArgumentError:
    """Return the error for an entry that does not fit its tables."""
    return ArgumentError(f"{entry.at}: {problem}" if entry.at else problem, hint=hint)
