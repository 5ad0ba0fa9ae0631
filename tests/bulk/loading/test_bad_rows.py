"""The bad-row report and the tolerance limit."""

import pytest

from memoradb.bulk.loading.bad_rows import BadRows
from memoradb.bulk.values.bad_row import BadRow
from memoradb.core.errors import ConfigurationError, TooManyBadRows


def test_going_on_with_less_tolerance_than_there_were_bad_rows_ends_at_the_next_one():
    rows = BadRows(None, 1)
    rows.begin(count=5)
    with pytest.raises(TooManyBadRows, match="f:7: x"):
        rows.take([BadRow("f", 7, "x"), BadRow("f", 8, "y")])


def test_a_file_that_is_imported_is_not_written_over(db, tmp_path):
    text = ":ID,a\n1,x\n"
    nodes, link = tmp_path / "n.csv", tmp_path / "link.csv"
    nodes.write_text(text)
    link.symlink_to(nodes)
    for place in (nodes, link):
        with pytest.raises(ConfigurationError, match="is one of those that are imported"):
            db.import_csv(nodes=nodes, bad_rows=place)
    assert nodes.read_text() == text
