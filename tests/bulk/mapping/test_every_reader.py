"""Every kind of mapping gives the same graph with every reader of tables."""

import re
import tomllib
from collections import Counter

import pytest
from msgspec import structs

from memoradb.bulk.mapping.plan import Entry, ForeignKey, Nodes, Relationships
from tests.bulk.saved_tables import SAVERS, write_plan

ADA = {"id": 7, "name": "Ada"}
FILMS = [
    {"id": 1, "name": "Up", "tags": "a, b", "maker": "x", "code": "X", "cast": [ADA | {"part": "Eve"}]},
    {"id": 2, "name": "It", "tags": "a", "maker": "none", "code": "Y", "cast": [ADA | {"part": "Sue"}]},
]
MAKERS = [{"id": "x", "name": "Xi", "code": "X"}, {"id": "y", "name": "Yo", "code": "Y"}]
DEALS = [
    {"film": 1, "maker": "x", "kind": "MADE", "title": "Up", "code": "Y", "films": "1|2", "makers": "x|y"},
    {"film": 9, "maker": "y", "kind": "SOLD", "title": "It", "code": "X", "films": "2", "makers": "y"},
]
FILM = '{label = "Film", @films, key = "id", columns = ["name"]}'
BOTH = f'nodes = [{FILM}, {{label = "Maker", @makers, key = "id"}}]\n'
CAST = f'nodes = [{FILM}, {{label = "Person", @films, each = "cast", key = "cast.id", columns = ["cast.name"]}}]\n'
ENDS = '@deals, from = "Film", to = "Maker"'

KINDS = {
    "chosen and renamed columns": ('nodes = [{label = "M", @makers, key = "id", columns = {name = "code"}}]', "X; Y"),
    "a column's type": ('nodes = [{label = "M", @makers, key = "id", types = {name = "ignore"}}]', "None; None"),
    "merged rows": ('nodes = [{label = "M", @makers, key = "id", columns = []}, '
                    '{label = "M", @makers, key = "id", columns = ["name"]}]', "Xi; Yo"),
    "a foreign key with a null": (
        BOTH + 'foreign_keys = [{type = "BY", from = "Film", column = "maker", to = "Maker", null = ["none"]}]',
        "Up BY Xi"),
    "a foreign key with unknown ends": (
        BOTH + 'foreign_keys = [{type = "BY", from = "Film", column = "maker", to = "Maker", skip_unknown = true}]',
        "Up BY Xi"),
    "a reversed foreign key to another key": (
        BOTH + 'foreign_keys = [{type = "OF", from = "Film", column = "code", to = "Maker", to_key = "code", '
        "reverse = true}]", "Xi OF Up; Yo OF It"),
    "a split text and a label without files": (
        f'nodes = [{FILM}, {{label = "Tag", key = "name"}}]\n'
        'foreign_keys = [{type = "IS", from = "Film", column = "tags", split = ",", to = "Tag"}]',
        "Up IS a; Up IS b; It IS a"),
    "a foreign key in a nested array": (
        CAST + 'foreign_keys = [{type = "HAS", from = "Film", each = "cast", column = "cast.id", to = "Person", '
        'columns = ["cast.part"]}]', "Up HAS Ada Eve; It HAS Ada Sue"),
    "relationships in a nested array": (
        CAST + 'relationships = [{type = "HAS", @films, each = "cast", from = "Film", from_column = "id", '
        'to = "Person", to_column = "cast.id", columns = ["cast.part"]}]', "Up HAS Ada Eve; It HAS Ada Sue"),
    "types in a column": (
        BOTH + f'relationships = [{{{ENDS}, from_column = "film", to_column = "maker", type_column = "kind", '
        "skip_unknown = true}]", "Up MADE Xi"),
    "endpoints by other keys": (
        BOTH + f'relationships = [{{type = "R", {ENDS}, from_column = "title", from_key = "name", '
        'to_column = "code", to_key = "code", types = {kind = "ignore"}}]', "Up R Yo; It R Xi"),
    "split endpoints": (
        BOTH + f'relationships = [{{type = "R", {ENDS}, from_column = "films", from_split = "|", '
        'to_column = "makers", to_split = "|"}]', "Up R Xi; Up R Yo; It R Xi; It R Yo; It R Yo"),
}  # fmt: skip
"""The entries of a plan, and its relationships, or else the names of its nodes."""


@pytest.mark.parametrize(
    ("section", "entry"), [("nodes", Nodes), ("relationships", Relationships), ("foreign_keys", ForeignKey)]
)
def test_every_setting_of_an_entry_is_among_the_kinds(section, entry):
    plans = [tomllib.loads(re.sub(r"@\w+", "files = []", text)) for text, _ in KINDS.values()]
    used = {name for plan in plans for found in plan.get(section, ()) for name in found}
    about_files = {"header", *Entry.__struct_fields__}
    assert {field.encode_name for field in structs.fields(entry)} - about_files <= used


@pytest.mark.parametrize("form", SAVERS)
@pytest.mark.parametrize("kind", KINDS)
def test_a_kind_of_mapping_works_with_a_reader(db, tmp_path, monkeypatch, kind, form):
    monkeypatch.chdir(tmp_path)
    entries, expected = KINDS[kind]
    db.import_plan(write_plan(form, entries, films=FILMS, makers=MAKERS, deals=DEALS))
    links = db.execute("MATCH (a)-[r]->(b) RETURN a.name, type(r), b.name, r.part").rows
    names = db.execute("MATCH (n) RETURN n.name").column("n.name")
    found = [" ".join(filter(None, link)) for link in links] or map(str, names)
    assert Counter(found) == Counter(expected.split("; "))
