"""Any text survives the Markdown form."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.errors import ArgumentError
from memoradb.exchange.markdown import HEADER, Entry, parse, render

PIECES = [*"\n\r\t \x00\x1b\x85\xa0\ufeff-<&é", "\n\n", "<!--", "-->", "memory", "&#10;", "<!-- /memory a:", HEADER]
TEXTS = st.lists(st.sampled_from(PIECES) | st.text("a:#;1", min_size=1), min_size=1).map("".join)


@given(st.dictionaries(TEXTS, st.tuples(TEXTS, TEXTS), max_size=3), st.sampled_from(["\n", "\r\n", "  \n"]))
def test_any_text_survives(memories, line_end):
    written = [Entry(text, {"speaker": speaker}, id) for id, (text, speaker) in memories.items()]
    document = parse("".join(render(written)).replace("\n", line_end), "f")
    assert [Entry(entry.content, entry.fields, entry.id) for entry in document.entries] == written
    assert document.listed == {entry.id: entry.digest for entry in written}


@pytest.mark.parametrize("rest", ["", " -->", ":00000000 {x} -->", ':00000000 {"colour": 1} -->'])
def test_a_damaged_marker_is_reported_with_its_line(rest):
    with pytest.raises(ArgumentError, match="f, line 5"):
        parse(f"one\n\ntwo\n\n<!-- memory a{rest}\ntext", "f")
