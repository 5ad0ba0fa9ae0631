"""The bad-row report and the tolerance limit."""

import pytest

from memoradb.bulk.loading.bad_rows import BadRows
from memoradb.bulk.values.bad_row import BadRow
from memoradb.core.errors import ConfigurationError, TooManyBadRows


def test_a_refusal_counts_all_rows_and_shows_the_first_of_each_kind():
    rows = BadRows(None, 2)
    rows.take([BadRow("f", 7, "x 1"), BadRow("f", 8, "x 2")])
    rows.check()
    rows.take([BadRow("f", 9, "y")])
    with pytest.raises(TooManyBadRows, match=r"3 rows are bad.*\n  f:7: x 1 \(and 1 more like it\)\n  f:9: y"):
        rows.check()


def test_a_file_that_is_imported_is_not_written_over(db, tmp_path):
    text = ":ID,a\n1,x\n"
    nodes, link = tmp_path / "n.csv", tmp_path / "link.csv"
    nodes.write_text(text)
    link.symlink_to(nodes)
    for place in (nodes, link):
        with pytest.raises(ConfigurationError, match="is one of those that are imported"):
            db.import_csv(nodes=nodes, bad_rows=place)
    assert nodes.read_text() == text
