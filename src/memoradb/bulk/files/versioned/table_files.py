"""The data files of a versioned table, with what its metadata says about their columns."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from memoradb.core.errors import ArgumentError

_FIELD_ID: Final = b"PARQUET:field_id"


@dataclass(frozen=True)
class Version:
    """The state of a table that is read."""

    root: str
    """The table's folder."""
    schema: Any
    """The current columns, as an Arrow schema."""
    names: Mapping[int, str] = field(default_factory=dict)
    """The current name of each of Iceberg's field ids, nested ones too. Delta has none."""
    ids: Mapping[str, int] = field(default_factory=dict)
    """The field id for each present or former name of a column, for files without ids."""


class TableFile(str):
    """The path of a current data file.

    It is a string, so that it passes through everything that takes paths. ``files_at`` does not resolve it again, and
    an import therefore reads one version of the table, whatever is committed meanwhile.
    """

    version: Version
    constants: Mapping[str, Any]
    """The values of the file's partition, by column. The file need not have these columns."""

    @classmethod
    def of(cls, path: str, version: Version, partition: Mapping[str, Any]) -> TableFile:
        """Return a path with its table's version and its partition."""
        file = cls(path)
        file.version = version
        file.constants = partition
        return file

    def current_columns(self, stored: Any) -> dict[str, str]:
        """Return the present name of each column in the file's Arrow schema that the table has not dropped since.

        Iceberg knows a column by its field id. A file has the name of its time, perhaps with escaped characters.
        """
        version = self.version
        current: dict[str, str] = {}
        for column in stored:
            field_id = _field_id(column) or version.ids.get(column.name)
            if field_id is None:
                if column.name in version.schema.names:
                    current[column.name] = column.name
            elif field_id in version.names:
                current[column.name] = version.names[field_id]
        return current

    def with_current_members(self, array: Any) -> Any:
        """Give the members of the structs in an array their present names, and leave out those that were dropped."""
        import pyarrow

        kind, names = array.type, self.version.names
        if not any(names.get(id, "") != member.name for member in _members(kind) if (id := _field_id(member))):
            return array
        if pyarrow.types.is_struct(kind):
            members = zip(map(_field_id, kind), array.flatten(), strict=True)
            kept = {names[id]: self.with_current_members(member) for id, member in members if id and id in names}
            return pyarrow.StructArray.from_arrays([*kept.values()], [*kept], mask=array.is_null())
        is_map = pyarrow.types.is_map(kind)
        children = map(self.with_current_members, array.values.flatten() if is_map else [array.values])
        return type(array).from_arrays(array.offsets, *children, mask=array.is_null())

    def is_instant(self, name: str) -> bool:
        """Return whether the table declares a column as a timestamp with a zone, which INT96 does not record."""
        schema = self.version.schema
        return name in schema.names and getattr(schema.field(name).type, "tz", None) is not None

    def absent_columns(self, stored: Collection[str]) -> dict[str, Any]:
        """Return an Arrow scalar for each column that is not ``stored``: the partition's value, or else null."""
        import pyarrow

        values: dict[str, Any] = {}
        for column in self.version.schema:
            if column.name in stored:
                continue
            if column.name in self.constants:
                values[column.name] = pyarrow.scalar(self.constants[column.name], column.type)
            else:
                values[column.name] = pyarrow.scalar(None)
        return values


def _field_id(column: Any) -> int | None:
    text = (column.metadata or {}).get(_FIELD_ID)
    return None if text is None else int(text)


def _members(kind: Any) -> Iterator[Any]:
    """Yield the members of the structs in an Arrow type, at any depth."""
    import pyarrow

    for position in range(kind.num_fields):
        child = kind.field(position)
        if pyarrow.types.is_struct(kind):
            yield child
        yield from _members(child.type)


def unsupported(root: str, feature: str) -> ArgumentError:
    """Return the error for a table with a feature that docs/database/import-formats.md lists as refused."""
    hint = "Write its current rows to a new table or to plain Parquet, with the tool that made it."
    return ArgumentError(f"The table {root} has {feature}, which MemoraDB does not read.", hint=hint)


def unreadable(root: str, error: Exception) -> ArgumentError:
    """Return the error for metadata that its library rejects."""
    reason = str(error).strip().partition("\n")[0].removesuffix(".") or type(error).__name__
    return ArgumentError(f"The metadata of the table {root} cannot be read: {reason}.")
