"""Fork a test, and check that the child leaves its parent's transaction alone."""

from __future__ import annotations

import os
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager

import pytest

import memoradb
from memoradb.core.errors import TransactionClosed

pytestmark = [
    pytest.mark.skipif(not hasattr(os, "fork"), reason="Windows has no fork"),
    pytest.mark.filterwarnings("ignore:This process .* is multi-threaded"),
]


@contextmanager
def forked(work: Callable[[], object]) -> Iterator[None]:
    """Fork now, and run ``work`` in the child at the end of the block."""
    waits, starts = os.pipe()
    if not (child := os.fork()):
        try:
            os.read(waits, 1)
            work()
            os._exit(0)
        except BaseException:
            traceback.print_exc()
        finally:
            os._exit(1)
    try:
        yield
    finally:
        os.write(starts, b"!")
        os.close(waits)
        os.close(starts)
        assert os.waitpid(child, 0)[1] == 0


def count(database: memoradb.Database) -> int:
    return database.execute("MATCH (n:N) RETURN count(n)").value()


def leaves_the_transaction_to_its_parent(database: memoradb.Database) -> None:
    def work() -> None:
        for use in (lambda: transaction.execute("CREATE (:N)"), transaction.commit):
            with pytest.raises(TransactionClosed, match="forked"):
                use()
        transaction.rollback()
        database.execute("CREATE (:Child)")
        database.close()

    with database.begin() as transaction:
        transaction.execute("CREATE (:N)")
        with forked(work):
            pass
        transaction.execute("CREATE (:N)")
    assert count(database) == 2 and database.execute("MATCH (c:Child) RETURN count(c)").value() == 1
