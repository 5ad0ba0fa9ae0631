"""Give ids to the keys of foreign files, and check that they are unique and that relationships refer to them.

Keys and ends are copied to temporary files while the tables are read. DuckDB joins those, on disk if necessary.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from tempfile import TemporaryDirectory
from typing import Any, Final

import duckdb
import pyarrow as pa
from pyarrow import parquet

from memoradb.core.errors import ArgumentError, StorageError
from memoradb.core.values import INTEGER_MAX
from memoradb.memql.lower.schema import Id

from .foreign_columns import compute, uuid_texts

MEMORY_LIMIT: Final = "1GB"


@dataclass(eq=False)
class Keys:
    """A column of keys or ends in all files of a table. ``name`` is the label or type."""

    name: str
    column: str
    space: str
    is_text: bool
    low: int = INTEGER_MAX
    high: int = -INTEGER_MAX
    id: Id = field(init=False)


class KeyCheck:
    """Collects columns of keys in a temporary folder."""

    def __init__(self, folder: str, engine: Any) -> None:
        self._folder, self._engine = folder, engine
        self._writers: dict[Keys, Any] = {}
        self._numbers: dict[Keys, int] = {}

    def add(self, keys: Keys, array: Any, where: str) -> None:
        """Keep a batch of a column of the file ``where``. It has no nulls."""
        if keys.is_text and (array.type == pa.uuid() or array.type == pa.binary(16)):
            array = uuid_texts(array)
        try:
            array = array.cast(pa.string() if keys.is_text else pa.int64())
        except pa.ArrowInvalid:
            raise ArgumentError(f"{where}: a key in `{keys.column}` is beyond 64 bits.") from None
        if not keys.is_text and len(array):
            low, high = compute.min_max(array).as_py().values()
            keys.low, keys.high = min(keys.low, low), max(keys.high, high)
        files = pa.DictionaryArray.from_arrays(pa.repeat(pa.scalar(0, pa.int32()), len(array)), [where])
        batch = pa.record_batch([array, files], ["key", "file"])
        if keys not in self._writers:
            path = f"{self._folder}/{self._numbers.setdefault(keys, len(self._numbers))}.parquet"
            self._writers[keys] = parquet.ParquetWriter(path, batch.schema)
        self._writers[keys].write_batch(batch)

    def close(self) -> None:
        """Finish the files."""
        for writer in self._writers.values():
            writer.close()

    def assign_ids(self, nodes: Sequence[Keys]) -> None:
        """Set each ``id``. Raise ``ArgumentError`` if two nodes would have the same."""
        self.close()
        for keys in self._writers:
            path = f"{self._folder}/{self._numbers[keys]}.parquet"
            self._engine.read_parquet(path, file_row_number=True).create_view(self._view(keys))
        top = None
        for space in dict.fromkeys(keys.space for keys in nodes):
            own = [keys for keys in nodes if keys.space == space]
            low, high, offset = min(keys.low for keys in own), max(keys.high for keys in own), 0
            if low <= high:
                # Keys that span all integers, such as hashes, cannot be moved. They seldom collide.
                if top is not None and low <= top and max(top + 1 + high, top + 1) - low <= INTEGER_MAX:
                    offset = top + 1 - low
                top = high + offset if top is None else max(top, high + offset)
            for keys in own:
                keys.id = Id(keys.column, salt=f"{space}:") if keys.is_text else Id(keys.column, offset)
        rows = " UNION ALL ".join(
            f"SELECT {number} AS number, key::VARCHAR AS text, file, {_id(keys, number)} AS id FROM {self._view(keys)}"
            for number, keys in enumerate(nodes)
        )
        values = [keys.id.salt or keys.id.offset for keys in nodes]
        twice = f"SELECT min(id) FROM (SELECT id FROM ({rows}) GROUP BY id HAVING count(*) > 1)"
        (identity,) = self._engine.execute(twice, values).fetchone()
        if identity is not None:
            found = f"SELECT number, text, file FROM ({rows}) WHERE id = {identity} ORDER BY ALL LIMIT 2"
            raise _twice([(nodes[n], text, file) for n, text, file in self._engine.execute(found, values).fetchall()])

    def labels_at(self, ends: Keys, nodes: Sequence[Keys]) -> dict[str, set[str | None]]:
        """Return, for each file that was added, the labels of the nodes at these ends. None is a missing node."""
        found: dict[str, set[str | None]] = {}
        if ends in self._writers:
            own = nodes_for(ends, nodes)
            query = f"SELECT DISTINCT file, number FROM {self._joined(ends, nodes)}"
            for file, number in self._engine.execute(query).fetchall():
                found.setdefault(file, set()).add(None if number is None else own[number].name)
        return found

    def dangling_rows(self, both_ends: Sequence[Keys], nodes: Sequence[Keys]) -> dict[str, int]:
        """Count the rows of each file in which a node is missing. Both ends were added in the same order."""
        missing = " UNION ".join(
            f"SELECT file, file_row_number FROM {self._joined(ends, nodes)} WHERE number IS NULL" for ends in both_ends
        )
        return dict(self._engine.execute(f"SELECT file, count(*) FROM ({missing}) GROUP BY file").fetchall())

    def dangling_error(self, ends: Keys, nodes: Sequence[Keys]) -> ArgumentError:
        """Return the error that names the first of the missing nodes at these ends."""
        missing = f"FROM {self._joined(ends, nodes)} WHERE number IS NULL"
        first = f"SELECT file, ends.key, count(*) OVER () {missing} ORDER BY ALL LIMIT 1"
        file, key, count = self._engine.execute(first).fetchone()
        labels = " or ".join(f"`{keys.name}` has the `{keys.column}`" for keys in nodes_for(ends, nodes))
        return ArgumentError(
            f"{file}: `{ends.column}` is {key!r}, but no node of {labels} {key!r}. "
            f"Such rows of `{ends.name}`: {count:,}.",
            hint="Check --key, --from and --to. Otherwise add their nodes, or leave them out with --skip-dangling.",
        )

    def _joined(self, ends: Keys, nodes: Sequence[Keys]) -> str:
        """Return the SQL for the ends, each with the ``number`` of its table among ``nodes_for``, or null."""
        own = enumerate(nodes_for(ends, nodes))
        known = " UNION ALL ".join(f"SELECT {number} AS number, key FROM {self._view(keys)}" for number, keys in own)
        return f"{self._view(ends)} AS ends LEFT JOIN ({known}) USING (key)"

    def _view(self, keys: Keys) -> str:
        return f"keys_{self._numbers[keys]}"


def nodes_for(ends: Keys, nodes: Sequence[Keys]) -> list[Keys]:
    """Return the keys of the tables to which some ends may refer."""
    return [keys for keys in nodes if keys.space == ends.space]


def _id(keys: Keys, number: int) -> str:
    """Return the SQL for what ``Id`` specifies. The salt or offset is a parameter."""
    return f"('0x' || left(md5(${number + 1} || key), 15))::BIGINT" if keys.is_text else f"key + ${number + 1}::BIGINT"


def _twice(rows: Iterable[tuple[Keys, str, str]]) -> ArgumentError:
    (first, key, file), (second, other_key, other_file) = rows
    if first is second and key == other_key:
        files = file if file == other_file else f"{file} and {other_file}"
        message = f"{files}: two nodes of `{first.name}` have the key {key!r} in `{first.column}`."
        return ArgumentError(message, hint="Name a unique column with --key, or remove the duplicates.")
    message = f"The key {key!r} of `{first.name}` in {file} cannot be told from {other_key!r} of `{second.name}`."
    if first.space == second.space and key == other_key:
        return ArgumentError(message, hint=f'Name the label of each end, as in --from "COLUMN:{first.name}".')
    return ArgumentError(message, hint="They would get the same id. Change one of them, or use other keys.")


@contextmanager
def key_check() -> Iterator[KeyCheck]:
    """Provide a ``KeyCheck``, and delete its files afterwards."""
    with TemporaryDirectory(prefix="memoradb-keys-") as folder:
        settings: Any = {"memory_limit": MEMORY_LIMIT, "temp_directory": folder, "autoinstall_known_extensions": False}
        with duckdb.connect(config=settings) as engine:
            engine.execute("SET enable_progress_bar = false")
            check = KeyCheck(folder, engine)
            try:
                try:
                    yield check
                finally:
                    check.close()
            except (duckdb.IOException, duckdb.OutOfMemoryException, OSError) as error:
                hint = "It needs room for all keys in the temporary folder, which TMPDIR names."
                raise StorageError(f"The keys cannot be checked: {error}", hint=hint) from error
