"""Stored text cannot add lines to a reply."""

import pytest

import memoradb
from memoradb.server.mcp.replies import error_text


def test_stored_text_in_a_hint_stays_on_one_line():
    with memoradb.open(None) as db, pytest.raises(memoradb.MemoraDBError) as raised:
        db.memory.update(db.memory.store("first\nsecond").id, "third", expected=7)
    assert "first\\u000asecond" in error_text(raised.value)
