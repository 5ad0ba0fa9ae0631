"""Texts that stand for a missing value are reported, and so are missing keys."""

import json
import math

import numpy as np
import pytest

from memoradb.core.errors import ArgumentError, QueryWarning


@pytest.mark.parametrize("marker", ["NA", "NULL", "?", "-"])
def test_a_usual_mark_among_numbers_is_missing_and_any_other_is_named(db, tmp_path, marker):
    (tmp_path / "t.csv").write_text("age\n9\n10\n" + f"{marker}\n" * 3)
    notes = "".join(db.import_csv(tmp_path).notes)
    if marker in ("?", "-"):
        assert f"`age` stays text because of {marker!r}" in notes
    else:
        assert f"in `age`, {marker!r} is read as a missing value" in notes
        assert db.execute("MATCH (n) RETURN count(*), max(n.age)").rows == [(5, 10)]


@pytest.mark.parametrize("form", ["csv", "jsonl", "tables"])
def test_markers_among_texts_are_counted_in_all_parts(db, tmp_path, monkeypatch, form):
    monkeypatch.setattr("memoradb.bulk.files.text_blocks.BLOCK_BYTES", 64)
    names = ["Ana"] * 30 + ["NULL"] + ["Bo"] * 30 + ["NULL"]
    table = tmp_path / f"t.{form}"
    if form == "tables":
        table = pytest.importorskip("pyarrow").table({"name": names})
    else:
        table.write_text("\n".join(["name", *names] if form == "csv" else [json.dumps({"name": n}) for n in names]))
    run = getattr(db, f"import_{form}")
    (note,) = (note for note in run(nodes={"P": table}).notes if "NULL" in note)
    assert "'NULL' is stored as text in `name` (2 rows); null=\"NULL\" makes" in note
    assert "stored as text" not in "".join(run(nodes={"Q": table}, null="NULL").notes)


@pytest.mark.parametrize("first", ["a", 1])
@pytest.mark.parametrize("form", ["frame", "series", "lists"])
def test_missing_keys_of_every_spelling_get_one_message_and_change_nothing(db, monkeypatch, form, first):
    pandas = pytest.importorskip("pandas")
    monkeypatch.setattr("memoradb.bulk.readers.arrow.tables.PART_ROWS", 1)
    lists = {"id": [first, math.nan, pandas.NaT, pandas.NA, "", ""], "to": [first] * 6}
    frame = pandas.DataFrame(lists)
    columns = {"frame": frame, "series": dict(frame.items()), "lists": lists}[form]
    with pytest.raises(ArgumentError, match=r"the key `id` is null.* in 5 rows of 6"):
        db.import_nodes("P", columns, key="id")
    with pytest.raises(ArgumentError, match=r"`id` is null.* in 5 rows of 6"):
        db.import_relationships("R", columns, source="id", target="to")
    assert not db.execute("MATCH (n) RETURN n").rows and not db.execute("SHOW CONSTRAINTS").rows


@pytest.mark.parametrize("keys", [["a", ""], np.array([1, math.nan])])
def test_a_blank_key_is_stored_with_a_warning(db, keys):
    with pytest.warns(QueryWarning, match="Row 1: the key `id` is (''|nan), which is stored") as caught:
        assert len(db.import_nodes("P", {"id": keys}, key="id")) == 2
    assert [warning.filename for warning in caught] == [__file__]
