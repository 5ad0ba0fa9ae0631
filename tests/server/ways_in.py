"""``memoradb.connect`` that also takes ``bolt://``, so that one test can check every protocol.

Neo4j's driver does the talking. Its errors become ours again by their codes.
"""

from contextlib import contextmanager, suppress

import neo4j
import pytest

import memoradb
from memoradb.core import errors
from memoradb.memql.result import StatementResult, Summary
from memoradb.server.client.remote import RemoteBackend, RemoteTransaction
from memoradb.storage.view import Counters

URLS = ["http_url", "wire_url", "bolt_url"]
"""The attributes of ``Served`` that ``connect`` takes."""
every = pytest.mark.parametrize("url", URLS)

_KINDS = [kind for kind in vars(errors).values() if isinstance(kind, type) and issubclass(kind, errors.MemoraDBError)]


class _Forbidden(errors.AuthenticationError, errors.MemQLError):
    """Errors of both kinds have this code."""


def connect(url, **options):
    if url.startswith("bolt"):
        return memoradb.Database(_Driver(url, **options))
    return memoradb.connect(url, **options)


@contextmanager
def _our_errors():
    try:
        yield
    except neo4j.exceptions.Neo4jError as error:
        code = error.code.removesuffix("ClientConfiguration")  # only Bolt tells whose time limit has passed
        same = [kind for kind in _KINDS if kind.code == code]
        exact = [kind for kind in same if kind.gqlstatus == error.gql_status]
        kind = [*exact, *same, _Forbidden if error.category == "Security" else errors.MemQLError][0]
        errors.MemoraDBError.__init__(ours := kind.__new__(kind), error.message, code=code)
        raise ours from error


def _seconds(timeout_ms):
    return None if timeout_ms is None else timeout_ms / 1_000


def _result(query, result):
    columns, rows = tuple(result.keys()), result.values()
    values = [[row[index] for row in rows] for index in range(len(columns))]
    return StatementResult(columns, values, len(rows), Summary(query, result.consume().query_type, Counters()))


class _Driver(RemoteBackend):
    def __init__(self, url, token=None, user=None, password=None, database=None):
        auth = (user, password) if user else token and neo4j.bearer_auth(token)
        self._driver = neo4j.GraphDatabase.driver(url, auth=auth, database=database)
        self._sessions = []

    def _run(self, query, parameters, options, read):
        with _our_errors(), self._driver.session(default_access_mode="READ" if options.read_only else "WRITE") as one:
            return _result(query, one.run(neo4j.Query(query, timeout=_seconds(options.timeout_ms)), parameters))

    def begin(self, isolation, timeout_ms, origin):
        def run(query, parameters, options):
            with _our_errors():
                return _result(query, transaction.run(query, parameters))

        def end(commits, origin):
            with _our_errors(), session:
                transaction.commit() if commits else transaction.close()

        self._sessions.append(session := self._driver.session())
        with _our_errors():
            transaction = session.begin_transaction(timeout=_seconds(timeout_ms))
        return self, RemoteTransaction(run, end, origin)

    def after_fork(self, database):
        pass

    def close(self):
        self.is_closed = True
        for session in self._sessions:
            with suppress(neo4j.exceptions.Neo4jError):
                session.close()
        self._driver.close()
