"""The page on the schema has the labels, properties and values that imports store."""

import json
import re
from pathlib import Path

import pytest

import memoradb
from memoradb.exchange.importing import import_source
from memoradb.memory.model.conversation import Part
from memoradb.memory.schema import MemoryType, Source, Status
from tests.exchange.app_exports import APP_EXPORTS
from tests.exchange.exports import EXPORTS

PAGE = (Path(__file__).parents[2] / "docs/reference/memory-schema.md").read_text("utf-8")
INTERNAL_LABELS = {"ImportedDocument"}


def table(heading):
    """Return the other cells of each row of a section's table, by each name in its first cell."""
    section = PAGE.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    rows = [line.split(" | ", 1) for line in section.split("\n") if line.startswith("| `")]
    return {name: rest for first, rest in rows for name in re.findall(r"`:?(\w+)`", first)}


@pytest.fixture(scope="module")
def db(tmp_path_factory):
    folder = tmp_path_factory.mktemp("imports")
    files = {f"{name}/export.json": json.dumps(export) for name, (export, _) in EXPORTS.items()}
    files |= {f"{app}/{name}": text for app, (own, _) in APP_EXPORTS.items() for name, text in own.items()}
    files["vault/ops.md"] = "---\ntags: [work]\n---\n## Backups\nThe backup of [[Heron]] runs tomorrow."
    with memoradb.open(None) as db:
        for name, text in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text, "utf-8")
        for source in sorted(folder.iterdir()):
            import_source(db, source)
        yield db


def stored(db, query):
    return {value for (value,) in db.execute(query).rows} - {None}


def test_the_page_has_every_label_relationship_and_property_of_an_import(db):
    labels = stored(db, "MATCH (n) UNWIND labels(n) AS label RETURN DISTINCT label")
    assert labels - INTERNAL_LABELS - {name.capitalize() for name in MemoryType.NAMES} <= table("Nodes").keys()
    assert stored(db, "MATCH ()-[r]->() RETURN DISTINCT type(r)") <= table("Relationships").keys()
    of_facts = set(re.findall(r"`(\w+)`", table("Nodes")["Fact"]))
    properties = stored(db, "MATCH (m:Memory) UNWIND keys(m) AS key RETURN DISTINCT key")
    assert properties - of_facts <= table("Properties of a memory").keys()


@pytest.mark.parametrize("label", ["Session", "MemorySource", "Entity", "Concept"])
def test_imports_store_the_properties_that_the_page_names(db, label):
    named = re.sub(r"\(.*?\)", "", table("Nodes")[label].rpartition(" | ")[2])
    assert set(re.findall(r"`(\w+)`", named)) <= stored(db, f"MATCH (n:{label}) UNWIND keys(n) AS key RETURN key")


@pytest.mark.parametrize(
    ("name", "possible"), [("role", ("person", "assistant")), ("source", Source.NAMES), ("message", tuple(Part))]
)
def test_the_page_lists_exactly_the_values_of_a_property(db, name, possible):
    listed = set(re.findall(r"`(\w+)`", table("Properties of a memory")[name]))
    assert set() < stored(db, f"MATCH (m:Memory) RETURN DISTINCT m.{name}") <= listed == set(possible)


def test_the_page_lists_the_statuses_and_the_kinds_of_session(db):
    assert table("Status").keys() - {"status"} == set(Status.NAMES)
    assert stored(db, "MATCH (s:Session) RETURN DISTINCT s.kind") <= set(
        re.findall(r"`(\w+)`", table("Nodes")["Session"])
    )
