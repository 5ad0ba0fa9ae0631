"""Stored text cannot add lines to a reply."""

import pytest

import memoradb
from memoradb.memory.model.former import HEADER
from memoradb.server.mcp.replies import both_forms, error_text, model_value


def test_stored_text_in_a_hint_stays_on_one_line():
    with memoradb.open(None) as db, pytest.raises(memoradb.MemoraDBError) as raised:
        db.memory.update(db.memory.store("first\nsecond").id, "third", expected=7)
    assert "first\\u000asecond" in error_text(raised.value)


def test_a_plain_text_has_no_structured_form():
    assert both_forms("one\ntwo") == ("one\ntwo", None)


def test_only_bytes_with_former_texts_are_replaced_by_their_length():
    former, other, text = model_value([HEADER + b"old", b"old", "old"])
    assert former == f"[{len(HEADER) + 3} bytes]" and other != "[3 bytes]" and text == "old"
