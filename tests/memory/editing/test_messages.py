"""A model never rewrites a message: its text follows the message as a correction."""

from contextlib import suppress

import pytest

import memoradb
from memoradb.core.errors import ArgumentError
from memoradb.core.origin import MODEL_TOOL
from memoradb.exchange import json_lines
from memoradb.exchange.importing import import_source
from memoradb.exchange.report import Remarks
from memoradb.memory.memory import OPERATIONS
from memoradb.memory.model.former import Former
from memoradb.memory.storing.corrections import taking_back
from memoradb.server.mcp.catalogue import tools_of
from memoradb.server.mcp.relay import Client
from tests.memory.distilling.sessions import typed
from tests.memory.life.computer import QUERY
from tests.memory.operations.clients import client

SAID, NEW = "Flags go in LaunchDarkly and secrets go in Vault.", "Flags go in Unleash."


@pytest.fixture
def db(tmp_path):
    with memoradb.open(tmp_path / "store", durability="relaxed") as database:
        yield database


@pytest.fixture
def model(db):
    return client(db, "an assistant", MODEL_TOOL)


def properties(db, id):
    return db.execute("MATCH (m:Memory {id: $id}) RETURN m {.*}", {"id": id}).value()


def readable(db, prefix=""):
    return str(db.execute(f"{prefix} MATCH (m:Memory) RETURN collect(m.content)", options=QUERY).value())


def corrections(db):
    (message,) = (found for found in db.memory.recall(SAID) if found.session)
    return message.successor.content if message.successor else ""


def exported(db, folder):
    with (folder / "all.jsonl").open("wb") as file:
        json_lines.write(db, file, Remarks())
    other = memoradb.open()
    import_source(other, folder / "all.jsonl")
    return other


def test_no_input_of_any_tool_that_writes_a_text_changes_a_message(db, model):
    (id,) = typed(db, SAID)
    before, correcting = properties(db, id), set()
    for tool in tools_of(Client("all")):
        inputs = tool.input_schema["properties"]
        for name in inputs if tool.writes and inputs.keys() & {"content", "items"} else ():
            text = {"content": f"Flags go in {tool.name} {name}."}
            given = {"items": [text]} if "items" in inputs else text
            given |= {"key": before["key"], "project": "/shop"} if name == "key" else {name: id}
            with suppress(memoradb.MemoraDBError):  # most inputs take no id
                if "stays as it was said" in str(model.run(OPERATIONS[tool.operation], given)):
                    correcting.add(name)
            assert properties(db, id) == before, (tool.name, name)
    assert correcting == {"id", "key", "supersedes"}


@pytest.mark.parametrize("given", [{"speaker": "Bo"}, {"role": "assistant"}, {"source": "human_curation"}])
def test_only_a_person_changes_who_said_it(db, model, given):
    (id,) = typed(db, SAID)
    with pytest.raises(ArgumentError, match="only the user"):
        model.update(id, **given)
    assert model.update(id, pinned=True).id == db.memory.update(id, NEW, **given).id == id


def test_ten_updates_leave_one_correction_of_each_claim_and_can_be_undone(db, model, tmp_path):
    (id,) = typed(db, SAID)
    done = [model.update(id, "Secrets go in Doppler.")]
    done += [model.update(id, f"Flags go in Unleash {number}.") for number in range(10)]
    first, second = corrections(db).splitlines()
    assert "Doppler" in first and "Unleash 9" in second
    with exported(db, tmp_path) as other:
        assert corrections(other) == corrections(db)
    for updated in reversed(done):
        model.undo(updated.transaction)
    assert not corrections(db)
    with exported(db, tmp_path) as other:
        assert not corrections(other)


@pytest.mark.parametrize("state", ["locked = true", "excluded = 'private'", "withheld = true"])
def test_a_locked_or_private_message_gets_no_correction(db, model, state):
    (id,) = typed(db, SAID)
    db.execute(f"MATCH (m:Memory {{id: $id}}) SET m.{state}", {"id": id})
    for write in (lambda: model.update(id, NEW), lambda: model.store(NEW, supersedes=id)):
        with pytest.raises(ArgumentError):
            write()


def test_a_correction_is_hidden_and_erased_with_its_message_but_a_persons_equal_text_is_not(db, model):
    (id,) = typed(db, SAID)
    own = db.memory.store(NEW, project="/shop").id
    model.update(id, NEW)
    db.memory.forget(id, "hide")
    assert [found.id for found in db.memory.recall("Unleash")] == [own]
    db.memory.revive(id)
    assert corrections(db) == NEW
    db.execute("MATCH (m:Memory {id: $id}) SET m.excluded = 'rewound'", {"id": id})
    assert readable(db).count(NEW) == 1
    db.memory.erase(id)
    assert db.execute("MATCH (m:Memory) RETURN collect(m.id)").value() == [own]


def test_a_correction_that_waits_follows_once_it_is_approved(db, model):
    (id,) = typed(db, SAID)
    db.memory.set_policy(models=True)
    waiting = model.update(id, NEW)
    assert waiting.status == "pending" and not corrections(db)
    db.memory.approve(waiting.id)
    assert corrections(db) == NEW


@pytest.mark.parametrize(
    ("said", "new"),
    [
        ("Log in with heron4471.", "The password is in the vault."),
        ("The door code of the boathouse is heron-4471-lantern.", "The boathouse has a door code."),
        ("Der Tresor öffnet mit heron4471, sagt Bo.", "Der Tresor öffnet mit [entfernt], sagt Bo."),
    ],
)
def test_a_message_whose_secret_was_removed_reaches_no_model(db, model, said, new, tmp_path):
    (id,) = typed(db, said)
    updated = model.update(id, new)
    past = readable(db, f"AS OF TRANSACTION {updated.transaction - 1}")
    assert "heron" not in readable(db) + past + str(model.recall(new)) and new in readable(db)
    with exported(db, tmp_path) as other:
        assert "heron" not in readable(other)
    db.memory.undo(updated.transaction)
    assert said in readable(db)


def test_a_code_in_another_claim_is_no_secret(db, model):
    (id,) = typed(db, "Flags go in LaunchDarkly, and we deploy to eu-west-1.")
    model.update(id, NEW)
    assert "eu-west-1" in readable(db)


def test_a_model_may_send_the_speaker_that_a_message_has(db, model):
    (id,) = typed(db, SAID)
    assert model.update(id, speaker=properties(db, id)["speaker"], importance=4).id == id


def test_a_clause_that_a_correction_repeats_is_not_taken_back():
    said, text = "Flags go in Split. Secrets go in Vault.", "Flags go in Unleash. Secrets go in Vault."
    (taken,) = taking_back(Former(), said, text, 0).texts
    assert "Split" in taken and "Vault" not in taken
