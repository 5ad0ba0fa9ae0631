"""JSON that is not one flat record per line: arrays, wrappers, APOC's other forms and nested objects."""

import json

import pytest

from memoradb.bulk.files import text_blocks
from memoradb.core import limits
from memoradb.core.errors import ArgumentError, LimitError

PEOPLE = [{"name": "Zoë à ]}", "n": 2**63 - 1}, {"name": "René", "tags": ["a"]}]
ENDS = [{"id": str(i), "labels": ["P"], "properties": person} for i, person in enumerate(PEOPLE)]
A, B = ({"type": "node", **end} for end in ENDS)
R = {"type": "relationship", "id": "0", "label": "KNOWS", "start": ENDS[0], "end": ENDS[1]}


def saved(tmp_path, *trees, indent=None, encoding="utf-8"):
    path = tmp_path / "g.json"
    path.write_text("\n".join(json.dumps(tree, indent=indent, ensure_ascii=False) for tree in trees), encoding)
    return path


def people(db):
    return db.execute("MATCH (n:P) RETURN properties(n) AS p ORDER BY id(n)").column("p")


@pytest.mark.parametrize("indent", [None, 2])
@pytest.mark.parametrize("trees", [PEOPLE, [PEOPLE], [{"people": PEOPLE}], [{"count": 2, "data": PEOPLE}]])
def test_plain_objects_in_any_layout(db, tmp_path, trees, indent):
    db.import_jsonl(saved(tmp_path, *trees, indent=indent), label="P")
    assert people(db) == PEOPLE


@pytest.mark.parametrize("indent", [None, 2])
@pytest.mark.parametrize(
    "trees",
    [
        [[R, A, B]],
        [{"nodes": [A, B], "rels": [R]}],
        [{"nodes": {"0": A, "1": B}, "rels": {"0": R}}],
        [{"a": A, "n": 1}, {"map": {"path": {"rels": [R], "nodes": [A, B]}}}, {"r": R}],
        [{"list": [R]}],
    ],
)
def test_every_form_of_apoc_gives_the_same_graph(db, tmp_path, trees, indent):
    assert db.import_jsonl(saved(tmp_path, *trees, indent=indent)).relationships == 1
    assert people(db) == PEOPLE


def test_an_array_is_streamed_and_only_its_records_are_limited(db, tmp_path, monkeypatch):
    monkeypatch.setattr(text_blocks, "BLOCK_BYTES", 101)
    monkeypatch.setattr(limits, "IMPORT_RECORD_BYTES_MAX", 300)
    shares = []
    db.import_jsonl(saved(tmp_path, PEOPLE * 50), label="P", progress=lambda _, share: shares.append(share))
    assert people(db) == PEOPLE * 50 and len(shares) > 20 and shares[-1] == 1
    with pytest.raises(LimitError, match="more than 300 bytes"):
        db.import_jsonl(saved(tmp_path, [{"a": "x" * 2000}]), label="Q")


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ('[\n{"a":1},\n7]', ":3: not a JSON object"),
        ('[\n{"a":1},\n{"a"', ":3: not JSON: it is cut off"),
        ('{"a.b":1,"a":{"b":2}}', ":1: two members are flattened to `a.b`"),
    ],
)
def test_a_fault_names_its_line(db, tmp_path, text, message):
    (tmp_path / "g.json").write_text(text)
    with pytest.raises(ArgumentError, match=message):
        db.import_jsonl(tmp_path / "g.json", label="P")


def test_nested_objects_are_flattened(db, tmp_path):
    tree = {"_id": {"$oid": "5f"}, "home": {"geo": {"crs": "ours"}, "zip": None}, "pets": [{"a": 1}], "x": [1, None]}
    db.import_jsonl(saved(tmp_path, tree), label="P")
    assert people(db) == [{"_id.$oid": "5f", "home.geo.crs": "ours", "pets": '[{"a":1}]', "x": "[1,null]"}]


@pytest.mark.parametrize(
    ("tree", "label"),
    [
        ({"type": "entity", "name": "Ana", "entityType": "person", "observations": []}, None),
        ([{"title": "Tea", "mapping": {}}], "Chat"),
        ({"results": [{"id": "1", "memory": "Likes tea"}]}, None),
        ([{"uuid": "1", "chat_messages": []}], None),
    ],
)
def test_exports_of_memory_tools_are_sent_to_their_command(db, tmp_path, tree, label):
    with pytest.raises(ArgumentError) as caught:
        db.import_jsonl(saved(tmp_path, tree), label=label)
    assert "memoradb memory import" in caught.value.hint


@pytest.mark.parametrize("trees", [PEOPLE, [PEOPLE]])
@pytest.mark.parametrize(
    ("encoding", "given"),
    [("utf-8-sig", None), ("utf-16", None), ("utf-16-be", None), ("cp1252", "cp1252"), ("cp850", "cp850")],
)
def test_the_encoding_is_detected_or_given(db, tmp_path, trees, encoding, given):
    done = db.import_jsonl(saved(tmp_path, *trees, encoding=encoding), label="P", encoding=given)
    assert people(db) == PEOPLE
    assert bool(done.notes) == (encoding not in ("utf-8-sig", given))
