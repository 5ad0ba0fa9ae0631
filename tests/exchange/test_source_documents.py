"""The conversations and notes of a source are listed by title, searched, read and removed one by one."""

import json

import pytest

import memoradb
from memoradb.core.errors import EntityNotFound
from memoradb.exchange.importing import import_source


@pytest.fixture
def db():
    with memoradb.open(None) as database:
        yield database


def chat(id, title, seconds, prompt, reply):
    mapping = {}
    for role, text, parent in (("user", prompt, None), ("assistant", reply, f"{id}-user")):
        content = {"content_type": "text", "parts": [text]}
        message = {"author": {"role": role}, "create_time": seconds, "content": content}
        mapping[f"{id}-{role}"] = {"parent": parent, "message": message}
    return {"conversation_id": id, "title": title, "mapping": mapping, "current_node": f"{id}-assistant"}


@pytest.fixture
def export(db, tmp_path):
    chats = [
        chat("a", "Glazes", 1_700_000_000, "Which glaze suits porcelain?", "Celadon does."),
        chat("b", None, 1_710_000_000, "When does the\nferry leave?", "At nine, with the glazes on board."),
        chat("c", "Oars", 1_690_000_000, "How long is an oar?", "About three metres."),
    ]
    (tmp_path / "conversations.json").write_text(json.dumps(chats))
    import_source(db, tmp_path / "conversations.json")
    return "conversations.json"


def titles(db, **options):
    return [document.title for document in db.memory.sources(**options)]


def test_conversations_are_listed_newest_first_by_title_or_first_prompt(db, export):
    assert titles(db, within=export) == ["When does the ferry leave?", "Glazes", "Oars"]
    assert titles(db, within=export, skip=1, limit=1) == ["Glazes"]


def test_a_search_finds_titles_and_then_texts(db, export):
    assert titles(db, within=export, search="GLAZES") == ["Glazes", "When does the ferry leave?"]
    assert titles(db, within=export, search="kiln") == titles(db, within=export, search='"(') == []
    assert titles(db, search="celadon") == [export]


def test_one_conversation_is_read_removed_and_imported_again(db, export):
    (oars,) = db.memory.sources(within=export, search="oars")
    assert [item.content for item in db.memory.read_source(oars.id)] == ["How long is an oar?", "About three metres."]

    removed = db.memory.remove_source(oars.id)

    assert (removed.name, removed.removed) == ("Oars", 2)
    assert [(one.memories, one.removed) for one in db.memory.sources(within=export)] == [(2, 0), (2, 0), (0, 2)]
    assert import_source(db, again=export).memories["added"] == 2
    with pytest.raises(EntityNotFound):
        db.memory.remove_source(f"{oars.id}0")


def test_a_prompt_that_is_not_to_be_kept_is_no_title(db, export):
    (prompt,) = db.memory.browse(search="ferry").memories
    db.memory.forget([prompt.id], "hide")
    assert titles(db, within=export)[0] == "At nine, with the glazes on board."


def test_notes_and_instruction_files_are_removed_one_by_one(db, tmp_path):
    folder = tmp_path / "Pottery"
    folder.mkdir()
    (folder / "Glaze.md").write_text("Feldspar melts at cone six.")
    (folder / "AGENTS.md").write_text("# Studio\n\n## Rules\n\n- Keep the kiln clean\n- Label every bucket\n")
    import_source(db, folder)
    documents = {document.title: document for document in db.memory.sources(within="Pottery")}
    assert documents.keys() == {"Glaze", "Studio"}

    assert db.memory.remove_source(documents["Studio"].id).removed == 2

    assert [memory.heading for memory in db.memory.browse().memories] == ["Glaze"]


@pytest.mark.parametrize(
    ("greeting", "subjects"),
    [
        ("Hej, hur mår du?", ["Båten behöver nya åror.", "Ugnen bränner glasyren imorgon."]),
        ("你好。", ["小船需要新的船桨。", "明天烧制陶器。"]),
        ("שלום לך!", ["הסירה צריכה משוטים חדשים.", "התנור יישרף מחר בבוקר."]),
    ],
)
def test_the_days_of_a_chat_are_titled_by_their_current_messages(db, tmp_path, greeting, subjects):
    lines = []
    for day, subject in enumerate(subjects, 21):
        lines += [f"{day}/03/2025, 09:14 - Ada: {greeting}", f"{day}/03/2025, 09:15 - Bo: {subject}"]
    (tmp_path / "Crew.txt").write_text("\n".join(lines), "utf-8")
    import_source(db, tmp_path / "Crew.txt", space="club")
    days = db.memory.sources(within="Crew.txt")
    assert [(day.name, day.title) for day in days] == [("Crew", subject) for subject in subjects[::-1]]
    assert [day.key_sentence for day in db.memory.timeline().conversations] == subjects[::-1]

    db.memory.forget([db.memory.read_source(days[0].id)[1].id], "hide")
    db.memory.remove_source(days[1].id)
    assert subjects[1] not in str(db.memory.sources(within="Crew.txt"))
    assert titles(db, within="Crew.txt")[1] == "Crew"
