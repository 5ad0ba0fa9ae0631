"""The folders of tables, and the names and Iceberg ids of their columns, from one export to the next."""

from __future__ import annotations

import json
import random
from pathlib import Path
from typing import Any

import pytest

pytest.importorskip("pyiceberg")

from tests.bulk.open_tables.lakes import field_ids
from tests.memql.lower.judge import exported


def metadata_of(lake: Path) -> dict[str, Any]:
    (path,) = lake.glob("nodes-P/metadata/*.json")
    return json.loads(path.read_bytes())


def test_a_column_keeps_its_id_and_name_and_no_id_is_given_twice(db, tmp_path):
    rng, before, used = random.Random(1), dict[tuple[str, ...], tuple[str, int]](), set[int]()
    values = (None, 1, "a", [1], ["a"])
    for _ in range(20):
        db.execute("MATCH (n) DELETE n")
        for label in rng.sample(["P", "p", "名", "住"], 3):
            properties = {key: rng.choice(values) for key in ("m", "M", "a b", "a_b")}
            db.execute(f"CREATE (n:`{label}`) SET n = $properties", {"properties": properties})
        now = {}
        for table in exported(db, tmp_path).nodes:
            folder = table.files[0].path.partition("/")[0]
            ids = field_ids(tmp_path, folder)
            assert len(set(ids.values())) == len(ids)
            for column in table.columns:
                for path in {column.name, f"{column.name}.element"} & ids.keys():
                    now[table.name, column.key, column.type, path.partition(".")[2]] = f"{folder}/{path}", ids[path]
        for column, (path, field_id) in now.items():
            assert before[column] == (path, field_id) if column in before else field_id not in used
        before = now
        used.update(field_id for _, field_id in now.values())


def test_icebergs_schema_gets_a_new_id_only_when_its_columns_change(db, tmp_path):
    seen = []
    for change in (
        "CREATE (:P {m: 1, z: 1})",
        "MATCH (p) SET p.m = 2",
        "MATCH (p) SET p.a = 1",
        "MATCH (p) REMOVE p.a",
    ):
        db.execute(change)
        db.export_tables(tmp_path)
        metadata = metadata_of(tmp_path)
        (schema,), (snapshot,) = metadata["schemas"], metadata["snapshots"]
        assert schema["schema-id"] == snapshot["schema-id"] == metadata["current-schema-id"]
        ids = {field["name"]: field["id"] for field in schema["fields"]}
        assert ids.items() <= field_ids(tmp_path, "nodes-P").items()
        seen.append((schema["schema-id"], metadata["last-column-id"], ids["m"], ids["z"], ids.get("a")))
    assert seen == [(1, 6, 5, 6, None), (1, 6, 5, 6, None), (3, 7, 5, 6, 7), (4, 7, 5, 6, None)]


def test_a_name_keeps_its_letters_unless_an_engine_would_take_it_for_another(db, tmp_path):
    names = {"größe": "größe", "नाम": "नाम", "a.b\u00a0c": "a_b_c", "É": "É", "é": "é_2", "il": "il", "İl": "İl_2"}
    db.execute("CREATE (n:P) SET n = $properties", {"properties": dict.fromkeys(names, 1)})
    assert {column.key: column.name for column in exported(db, tmp_path).nodes[0].columns} == names


def test_a_property_has_the_first_claim_to_its_name(db, tmp_path):
    db.execute("CREATE (:P {at: datetime('2020-01-01T00:00+01:00'), at_offset: 1})")
    time, other = exported(db, tmp_path).nodes[0].columns
    assert (time.parts, other.name) == ({"offset": "at_offset_2"}, "at_offset")
