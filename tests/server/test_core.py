"""When a statement streams its rows, and what that means for its next run."""

from unittest.mock import Mock

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.memql.options import Options
from memoradb.server.core import core_of
from memoradb.server.request import Request


@pytest.fixture
def core():
    with memoradb.open(clock=ManualClock()) as database:
        core = core_of(database)
        result = core.engine.execute("RETURN 1")
        core.engine = Mock(execute=Mock(return_value=result))
        yield core


@pytest.mark.parametrize(
    ("takes_running", "thread", "streams"), [(True, 1, True), (False, 1, False), (True, None, False)]
)
def test_only_a_worker_streams_and_only_to_a_client_that_takes_it(core, takes_running, thread, streams):
    stream = Mock(takes_running=takes_running)
    core.execute(Request("RETURN 1", stream=stream), Mock(thread=thread), Options())
    assert core.engine.execute.call_args.kwargs["options"].sink is (stream if streams else None)


@pytest.mark.parametrize("has_begun", [False, True])
def test_a_statement_that_has_streamed_is_not_short(core, has_begun):
    core.execute(Request("RETURN 1", stream=Mock(has_begun=has_begun)), Mock(), Options())
    assert (core.short.get("RETURN 1") is None) is has_begun
