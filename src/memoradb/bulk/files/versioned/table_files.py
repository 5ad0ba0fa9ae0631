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

    def current_columns(self, stored: Any) -> list[str]:
        """Return the names in the file's Arrow schema that the table has not dropped since.

        Raises:
            ArgumentError: a column was renamed, or a member of a struct was renamed or dropped.
        """
        version = self.version
        current: list[str] = []
        for column in stored:
            field_id = _field_id(column) or version.ids.get(column.name)
            if field_id is None:
                if column.name in version.schema.names:
                    current.append(column.name)
            elif field_id in version.names:
                self._require_name(column, field_id)
                for member in _members(column.type):
                    self._require_name(member, _field_id(member))
                current.append(column.name)
        return current

    def _require_name(self, column: Any, field_id: int | None) -> None:
        if field_id is not None and self.version.names.get(field_id) != column.name:
            raise unsupported(self.version.root, f"a renamed column, or a dropped member of a struct (`{column.name}`)")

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
    """Return the error for a table with a feature that docs/operations/bulk.md lists as refused."""
    hint = "Write its current rows to a new table or to plain Parquet, with the tool that made it."
    return ArgumentError(f"The table {root} has {feature}, which MemoraDB does not read.", hint=hint)


def unreadable(root: str, error: Exception) -> ArgumentError:
    """Return the error for metadata that its library rejects."""
    reason = str(error).strip().partition("\n")[0].removesuffix(".") or type(error).__name__
    return ArgumentError(f"The metadata of the table {root} cannot be read: {reason}.")
