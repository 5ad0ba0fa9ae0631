"""Read MariaDB or MySQL, in a session like that of ``mysqldump --single-transaction``."""

from __future__ import annotations

from typing import Any, Final

from memoradb.core.values import INTEGER_MAX

from .alchemy import AlchemySnapshot
from .readings import DIGITS, INTEGER, PLAIN, TEXT, Declared, Misfit, Reading, decimal_reading, outside, sqlalchemy

_SESSION: Final = (
    "SET time_zone = '+00:00', net_write_timeout = 86400, wait_timeout = 86400",
    "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ",
    "START TRANSACTION READ ONLY, WITH CONSISTENT SNAPSHOT",
)
_COLUMNS: Final = """
    SELECT column_name, data_type, column_type, numeric_precision, numeric_scale FROM information_schema.columns
    WHERE table_schema = database() AND BINARY table_name = :table ORDER BY ordinal_position
"""


def _plus(zero: str) -> Any:
    """Make the server send a number: of bits, or with all the digits of a float, which it would round to six."""
    return lambda column: column.op("+")(sqlalchemy.literal_column(zero))


_BITS: Final = _plus("0")
_IN_63_BITS: Final = outside(str(-INTEGER_MAX - 1), str(INTEGER_MAX))
_SHAPES: Final = "geometry point linestring polygon multipoint multilinestring multipolygon geometrycollection"
_READINGS: Final = {
    **dict.fromkeys("tinyint smallint mediumint int bigint year".split(), INTEGER),
    **dict.fromkeys("char varchar tinytext text mediumtext longtext uuid double date datetime".split(), PLAIN),
    **dict.fromkeys("binary varbinary tinyblob blob mediumblob longblob".split(), PLAIN),
    **dict.fromkeys(_SHAPES.split(), Reading(selected=sqlalchemy.func.st_astext, is_text=True)),
    "bigint unsigned": Reading(comparison="integer", unless=Misfit(_IN_63_BITS, DIGITS)),
    "tinyint(1)": Reading("boolean", unless=Misfit(outside("0", "1"), INTEGER)),
    "bit(1)": Reading("boolean", _BITS),
    "bit": Reading(selected=_BITS, unless=Misfit(_IN_63_BITS, Reading("digits", _BITS, is_text=True))),
    "float": Reading(selected=_plus("0e0")),
    "time": Reading("time", unless=Misfit(outside("'00:00:00'", "'23:59:59.999999'"), PLAIN)),
    "timestamp": Reading("utc"),
    "json": Reading("json", is_text=True),
}
"""By the whole type or else by its name. Any other type, such as an enum, is read as the text that the server sends."""


class MysqlSnapshot(AlchemySnapshot):
    """The ``Snapshot`` of a database in MariaDB or MySQL."""

    def _begin(self) -> None:
        limit = "max_statement_time" if self._connection.dialect.is_mariadb else "max_execution_time"
        for statement in (f"SET {limit} = 0", *_SESSION):
            self._connection.exec_driver_sql(statement)

    def _declared(self, table: str) -> dict[str, Declared]:
        declared: dict[str, Declared] = {}
        for name, type, whole, precision, scale in self._connection.execute(
            sqlalchemy.text(_COLUMNS), {"table": table}
        ):
            names = whole.partition(" ")[0], f"{type} unsigned" if "unsigned" in whole else type, type
            reading = next(filter(None, map(_READINGS.get, names)), TEXT)
            declared[name] = Declared(type, decimal_reading(precision, scale) if type == "decimal" else reading)
        return declared

    def _exactly(self, value: Any) -> Any:
        return sqlalchemy.cast(value, sqlalchemy.BINARY)
