"""Unstorable data becomes a bad row in every input format."""

import json

import pytest

from memoradb.core.errors import ArgumentError
from memoradb.core.limits import PROPERTY_KEY_MAX

LONG = "k" * (PROPERTY_KEY_MAX + 1)


def written(path, text):
    path.write_text(text, "utf-8")
    return path


@pytest.mark.parametrize("key", ["", LONG], ids=["empty", "long"])
def test_a_row_with_a_key_that_cannot_be_is_bad_and_the_others_are_not(db, tmp_path, key):
    lines = [{"type": "node", "id": i, "properties": {key if i == 2 else "a": i}} for i in range(4)]
    path = written(tmp_path / "g.jsonl", "\n".join(map(json.dumps, lines)))
    done = db.import_jsonl(path, bad_tolerance=1, bad_rows=tmp_path / "bad.csv")
    assert (done.nodes, done.bad_rows) == (3, 1)
    assert ',3,"a property key has 1 to 65,535 bytes"' in (tmp_path / "bad.csv").read_text()


def test_an_element_with_a_key_that_cannot_be_is_bad(db, tmp_path):
    key = f'<key id="k" attr.name="{LONG}"/>'
    nodes = '<node id="1"><data key="k">x</data></node><node id="2"/>'
    path = written(tmp_path / "g.graphml", f"<graphml>{key}<graph>{nodes}</graph></graphml>")
    assert db.import_graphml(path, bad_tolerance=1).nodes == 1


def test_a_column_with_a_name_that_no_key_can_be_is_said(db, tmp_path):
    with pytest.raises(ArgumentError, match=r"n\.csv:1, column 2: a property key has"):
        db.import_csv(nodes=written(tmp_path / "n.csv", f":ID,{LONG}:int\n1,2\n"))
    assert db.import_csv(nodes=written(tmp_path / "n.csv", f":ID,{LONG}:IGNORE\n1,2\n")).nodes == 1


def test_a_label_that_is_empty_is_refused(db, tmp_path):
    with pytest.raises(ArgumentError, match="A label is a string that is not empty"):
        db.import_jsonl(written(tmp_path / "g.jsonl", "{}"), label="")
