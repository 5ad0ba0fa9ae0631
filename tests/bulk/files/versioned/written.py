"""Tables with a history, as ``deltalake`` and PyIceberg write them."""

import atexit
from datetime import UTC, date, datetime
from pathlib import Path

import pyarrow as pa

TOWNS = ("Lund", "São 100%/a", None, "007")


def people(ids):
    return pa.table(
        {
            "id": pa.array(ids, pa.int64()),
            "town": [TOWNS[number % len(TOWNS)] for number in ids],
            "born": [date(2000, 1, 1 + number % 2) for number in ids],
            "seen": pa.array(
                [datetime(2024, 1, 1 + number % 2, tzinfo=UTC) for number in ids], pa.timestamp("us", "UTC")
            ),
        }
    )


class Delta:
    def __init__(self, folder, is_partitioned=False, **options):
        import deltalake

        self.folder = Path(folder).absolute()
        self._library = deltalake
        columns = ["town", "born", "seen"] if is_partitioned else None
        deltalake.write_deltalake(self.folder, people(range(100, 104)), partition_by=columns, **options)

    @property
    def table(self):
        return self._library.DeltaTable(self.folder)

    def append(self, ids):
        self._library.write_deltalake(self.folder, people(ids), mode="append")

    def overwrite(self, ids):
        self._library.write_deltalake(self.folder, people(ids), mode="overwrite")
        self.table.create_checkpoint()

    def delete(self, condition):
        self.table.delete(condition)

    def rows(self):
        return pa.table(self.table.scan().read_all())


class Iceberg:
    def __init__(self, folder, is_partitioned=False):
        from pyiceberg.catalog.memory import InMemoryCatalog

        self.folder = Path(folder).absolute()
        self.catalog = InMemoryCatalog("test", warehouse=str(self.folder.parent))
        atexit.register(self.catalog.close)  # its tables outlive this object
        self.catalog.create_namespace("test")
        self.table = self.catalog.create_table("test.people", people([0]).schema, location=f"file://{self.folder}")
        if is_partitioned:
            with self.table.update_spec() as spec:
                spec.add_field("town", "identity", "place")  # the folders' name is no column
                spec.add_identity("born")
                spec.add_identity("seen")
        self.append(range(100, 104))

    def append(self, ids):
        self.table.append(people(ids))

    def overwrite(self, ids):
        self.table.overwrite(people(ids))

    def delete(self, condition):
        self.table.delete(condition)

    def rows(self):
        return self.table.scan().to_arrow()


def with_history(writer, folder, is_partitioned):
    """Return a table whose folder has the files of overwritten and of deleted rows."""
    table = writer(folder, is_partitioned)
    table.overwrite(range(8))
    table.append(range(8, 12))
    table.delete("id = 1")
    return table


def rows_in(graph, label="People"):
    """Return the properties of the nodes in a database or in open tables."""
    nodes = graph.execute(f"MATCH (n:{label}) RETURN properties(n) AS n ORDER BY n.id").column("n")
    return [{key: native(value) for key, value in node.items()} for node in nodes]


def native(value):
    return value.to_python() if hasattr(value, "to_python") else value


def rows_of(table):
    """Return the rows that a table's own library reads, without nulls."""
    rows = sorted(table.rows().to_pylist(), key=lambda row: row["id"])
    return [{key: value for key, value in row.items() if value is not None} for row in rows]
