"""Every field survives each way of copying a memory. Fields are found from the inputs of ``store``.

What is expected here does not come from the declaration's uses: a field must be kept unless these lists excuse it.
"""

import io
import re
from pathlib import Path

import pytest

import memoradb
from memoradb.core.temporal.datetimes import DateTime
from memoradb.exchange import editing, json_lines
from memoradb.exchange.report import Remarks
from memoradb.memory.fields import Choice, Level, plain
from memoradb.memory.memory import OPERATIONS
from tests.cli.command import memoradb as command
from tests.memory.sync.stores import Store, settle

NO_FIELDS = {
    *("keep_secrets", "everywhere", "supersedes", "based_on", "episode", "task", "steps", "relates", "functional"),
    *("proposed", "key", "reason", "concepts", "permits"),
}
"""Inputs that steer ``store``, or that ``get`` does not return under their name."""
KINDS = {p.name: plain(p.type)[0] for p in OPERATIONS["store"].parameters if p.name not in NO_FIELDS}
TIMES = {"at": "2026-01-02T00:00Z", "valid_from": "2026-01-01T00:00Z", "valid_to": "2090-01-01T00:00Z"}
OF_ITS_TELLING = {"content", "at", "session", "source", "trust"}
"""A text that is told anew has its own."""
OF_ITS_FACT = {"subject", "predicate", "object", "valid_from"}
TOKEN = "ghp_" + "a1B2c3D4e5" * 3 + "f6G7h8"


def sample(name, kind, mark=""):
    """Return a value that is not the default."""
    if kind is DateTime:
        return TIMES.get(name, "2030-01-01T00:00Z")
    if isinstance(kind, type) and issubclass(kind, Level | Choice):
        return kind.NAMES[0]
    others = {bool: True, int: 7, float: 0.5, list[str]: [f"subject{mark}"], str: f"{name}{mark}"}
    return others.get(kind, {"ticket": f"42{mark}"})


FULL = {name: sample(name, kind) for name, kind in KINDS.items()}
TEXTS = [name for name, kind in KINDS.items() if kind is str and name not in ("session", "space", "project")]


def fields(db, id, but=()):
    memory = db.memory.get(id)
    return {name: getattr(memory, name) for name in KINDS if name not in but}


@pytest.fixture
def db():
    with memoradb.open() as db:
        yield db


@pytest.fixture
def original(db):
    return db.memory.store(**FULL).id


def test_store_keeps_every_field(db, original):
    bare = fields(db, db.memory.store("Nothing else is said").id)
    assert [name for name, value in fields(db, original).items() if value == bare[name]] == []


def test_a_replacement(db, original):
    own = OF_ITS_TELLING | {"valid_from", "valid_to", "cues"}
    before = fields(db, original, own)
    new = db.memory.update(original, "It has changed", mode="changed", object=FULL["object"]).id
    assert fields(db, new, own) == before


def test_a_repetition_that_is_split_off(db, original):
    assert db.memory.store(**FULL).status == "reinforced"
    (part,) = db.memory.split(original).ids
    own = OF_ITS_FACT | {"pinned"}
    assert fields(db, part, own) == fields(db, original, own)


def test_a_merge_and_its_split(db, original):
    before = fields(db, original)
    bare = db.memory.store("Nothing else", space=FULL["space"], project=FULL["project"], valid_to=FULL["valid_to"]).id
    db.memory.merge([bare, original])
    own = OF_ITS_TELLING | OF_ITS_FACT | {"type", "speaker", "role", "confidence", "importance"}
    assert fields(db, bare, own) == fields(db, original, own)
    db.memory.split(bare)
    assert fields(db, original) == before
    db.memory.merge([original, bare])
    assert fields(db, original, {"importance"}) == {name: before[name] for name in before if name != "importance"}


def test_a_shared_copy(db, original):
    own = {"space", "session", "source", "pinned"}
    (copy,) = db.memory.share(original, "team")
    assert fields(db, copy.id, own) == fields(db, original, own)


def test_an_export_and_a_later_correction(db, original, tmp_path):
    corrected = [name for name in TEXTS if name not in ("subject", "predicate")]
    for changes in ({}, {name: sample(name, str, "2") for name in corrected}):
        if changes:
            db.memory.update(original, **changes)
        json_lines.write(db, file := io.BytesIO(), Remarks())
        (tmp_path / "export.jsonl").write_bytes(file.getvalue())
        result = command("memory", "import", str(tmp_path / "export.jsonl"), "--data", str(tmp_path / "other"))
        assert result.exit_code == 0, result.output
        with memoradb.open(tmp_path / "other") as other:
            assert fields(other, original) == fields(db, original)


def test_a_sync(db, original):
    with memoradb.open() as other:
        files = []
        settle(Store(db, "laptop", files), Store(other, "desktop", files), are_equal=False)
        assert fields(other, original) == fields(db, original)


def test_a_markdown_file_has_every_text(db, original):
    (entry,) = editing.entries(db)
    assert {"content": entry.content, **entry.fields}.items() >= {name: FULL[name] for name in TEXTS}.items()


@pytest.mark.parametrize("name", TEXTS)
def test_a_secret_is_masked_in_every_text(db, name):
    assert db.memory.store(**FULL | {name: f"it is {TOKEN}"}).masked == 1
    assert TOKEN.lower() not in str(db.execute("MATCH (n) RETURN properties(n)").rows).lower()


@pytest.mark.parametrize(
    ("pattern", "allowed"),
    [
        (r"""\.withheld\b|["']withheld["']|(?<!Restriction\.)\bWITHHELD\b""", ("model/",)),
        (r"valid_to *[<>]=? *datetime\(\)", ("model/status.py",)),
        (r"\bsettle_(again|successions|trust)\(", ("model/changing.py", "graph/", "provenance/deriv")),
        (r"\bSET\b.*\.version\b", ("model/changing.py",)),
    ],
    ids=["withheld", "expiry", "derivation", "version"],
)
def test_no_operation_keeps_a_copy_of_a_rule(pattern, allowed):
    root = Path(memoradb.__file__).parent / "memory"
    files = {path.relative_to(root).as_posix(): path.read_text("utf-8") for path in root.rglob("*.py")}
    assert [name for name, text in files.items() if re.search(pattern, text) and not name.startswith(allowed)] == []
