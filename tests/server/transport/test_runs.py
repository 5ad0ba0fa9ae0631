"""Encoding in pieces equals encoding at once."""

from unittest.mock import patch

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

import memoradb
from memoradb.core.errors import Cancelled
from memoradb.core.values import Node
from memoradb.server.formats.frames import FrameDecoder
from memoradb.server.formats.http_values import json_bytes, json_pieces, json_result, json_value
from memoradb.server.formats.messages import decode_column, decode_value, from_frame
from memoradb.server.formats.wire_results import column_pieces, row_frames
from memoradb.server.transport import runs
from tests.server.values import same, values


@settings(max_examples=60, derandomize=True, deadline=None)
@given(st.lists(values, max_size=4))
@example([{"\ud83d": "\ud83d" * 999, "é" * 999: b"x" * 999}, list(range(99))])
@example([0.5] * 99)
def test_any_value_survives_being_split(column):
    with patch.object(runs, "RUN_WEIGHT", 12):
        assert b"".join(json_pieces(column)) == json_bytes(json_value(column))
        assert same(decode_column(decode_value(b"".join(column_pieces([column])))[0], len(column)), column)
        batches = map(from_frame, FrameDecoder().receive(b"".join(row_frames(1, [column]))))
        assert same([value for rows in batches for value in decode_column(rows.columns[0], rows.count)], column)


def test_no_piece_is_large_wherever_the_bulk_is():
    for value in ([[[2**40] * 200_000]], Node(1, (), {"a": "x" * 2_000_000}), ["x" * 20_000] * 100):
        for pieces in (json_pieces(value), column_pieces([[value]]), row_frames(1, [[value]])):
            assert max(map(len, pieces)) < 600_000


def test_encoding_stops_for_a_cancelled_read_but_not_for_a_write():
    with memoradb.open() as database:
        read, write = map(database.query_engine.execute, ("RETURN range(1, 999)", "CREATE () RETURN range(1, 999)"))
    with patch.object(runs, "check_cancelled", side_effect=Cancelled("Stop.")):
        assert json_result(write).size
        with pytest.raises(Cancelled):
            json_result(read)
