"""A session of our own with a Spark Connect server. The program's other sessions are left alone."""

from __future__ import annotations

import re
import warnings
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final, Literal

from memoradb.bulk.open_tables.places import public_url
from memoradb.core.errors import ConfigurationError, ConnectionLost, MemoraDBError
from memoradb.core.extras import import_extra

from .engine import failed

if TYPE_CHECKING:
    import pyarrow

VERSION_MIN: Final = 4
RETRIES: Final = 4
"""Further attempts at a server that is away, which take about five seconds. The client's default is ten minutes."""

_ADDRESS: Final = re.compile(r"(sc://[\w.\[\]:-]+)(/.*)?", re.ASCII)
_SETTINGS: Final = {
    "spark.sql.parquet.outputTimestampType": "TIMESTAMP_MICROS",
    "spark.sql.parquet.datetimeRebaseModeInRead": "CORRECTED",  # the Gregorian calendar, also before 1582
    "spark.sql.parquet.datetimeRebaseModeInWrite": "CORRECTED",
    "spark.sql.constraintPropagation.enabled": "false",  # its time is exponential in the aliases of a filtered column
}


class Spark:
    """An ``Engine``. It connects with its first statement."""

    name = "Spark"
    dialect: Literal["duckdb", "spark"] = "spark"

    def __init__(self, address: str) -> None:
        if not (found := _ADDRESS.fullmatch(address)):  # not quoted, since its parameters may hold a token
            raise ConfigurationError("An engine's address has the form sc://HOST:PORT.", hint="Omit it for DuckDB.")
        self._server, self._shown = address, found[1]
        with warnings.catch_warnings():  # rows arrive as Arrow, so its limits with pandas do not matter
            warnings.filterwarnings("ignore", "PySpark does not yet fully support pandas")
            self._sessions = import_extra("pyspark.sql.connect.session", "spark", "A query on Spark")
        self._session: Any = None
        self._settings: dict[str, str] = {}
        self._share = 0.0

    def address(self, location: str) -> str:
        return re.sub(r"\As3://", "s3a://", public_url(location))

    def prepare(self, reads_objects: bool, settings: Mapping[str, str]) -> None:
        self._share = 0.0
        session = self._session or self._connect()
        for name, value in {**_SETTINGS, **settings}.items() - self._settings.items():
            session.conf.set(name, value)
            self._settings[name] = value

    def _connect(self) -> Any:
        retries = import_extra("pyspark.sql.connect.client.retries", "spark", "A query on Spark")
        self._session = self._sessions.SparkSession(self._server)
        self._session.client.set_retry_policies([retries.DefaultPolicy(max_retries=RETRIES)])
        self._session.registerProgressHandler(self._note_progress)
        if int((version := self._session.version).partition(".")[0]) < VERSION_MIN:
            self.close()
            raise ConfigurationError(f"{self._shown} runs Spark {version}.", hint=f"Use {VERSION_MIN}.0 or later.")
        return self._session

    def _note_progress(self, stages: Iterable[Any] | None, *_: object, **__: object) -> None:
        tasks = [(stage.num_completed_tasks, stage.num_tasks) for stage in stages or ()]
        self._share = sum(done for done, _ in tasks) / (sum(total for _, total in tasks) or 1)

    def read(self, sql: str) -> Iterator[pyarrow.RecordBatch]:
        # The public ``toArrow`` would hold the whole result before we can tell that it is too large.
        client, frame = self._session.client, self._session.sql(sql)
        for part in client.to_table_as_iterator(frame._plan.to_proto(client), {}):
            yield from part.to_batches() if hasattr(part, "to_batches") else ()  # the schema comes first

    def write(self, sql: str, path: str) -> int:
        self._session.sql(sql).write.parquet(path, mode="error", compression="zstd")
        return self._session.read.parquet(re.sub(r"[*?[\]{}\\]", r"\\\g<0>", path)).count()  # it takes a pattern

    def share(self) -> float:
        return self._share

    def interrupt(self, insists: bool) -> None:
        with suppress(Exception):  # if the server is away, the statement fails too
            if insists:  # Spark does not stop while it plans
                self._forget()
            else:
                self._session.interruptAll()

    def translated(self, error: Exception) -> MemoraDBError | None:
        if not type(error).__module__.startswith(("pyspark.", "grpc")):
            return None
        if re.search(r"RETRIES_EXCEEDED|UNAVAILABLE|SESSION_C|SESSION_NOT_FOUND|UNIMPLEMENTED", str(error)):
            self._forget()
            hint = "Check that a Spark Connect server runs there; its usual port is 15002. Then try again."
            return ConnectionLost(f"Spark at {self._shown} does not answer, or has restarted.", hint=hint)
        return failed("Spark", str(error))

    def _forget(self) -> None:
        session, self._session, self._settings = self._session, None, {}
        if session is not None:
            session.client.close()

    def close(self) -> None:
        with suppress(Exception):  # the server ends an idle session by itself
            self._session.client.release_session()
        self._forget()
