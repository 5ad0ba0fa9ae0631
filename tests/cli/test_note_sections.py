"""Imported notes come back in their lists and sections, through every way in which memories are given."""

import json
import re
from pathlib import Path

import mcp.client  # noqa: F401  (the SDK cannot be imported by the server's thread and this one at once)
import pytest

from memoradb import open as open_database
from memoradb.memory.operations.remind import remind
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.cli.command import memoradb
from tests.cli.importing import bring, current
from tests.ports import free_port
from tests.server.mcp.talking import call, talk

DOUGH = ["rye flour", "cold butter", "sea salt", "ice water", "one yolk", "caraway"]
TOPPING = ["six quinces", "dark honey", "two cloves", "lemon peel", "almonds", "cream"]
QUESTION = "What are the ingredients of the quince galette?"


@pytest.fixture(autouse=True)
def db(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with open_database(tmp_path / "data", durability="relaxed") as db:
        yield db


def import_recipe(*options, dough=DOUGH):
    lines = ["## Ingredients", "### Dough", *(f"- {item}" for item in dough), "### Topping"]
    lines += [*(f"- {item}" for item in TOPPING), "## Steps", "1. Knead it.", "2. Bake it."]
    Path("Quince galette.md").write_text("\n".join(lines))
    return bring("Quince galette.md", *options)


def id_of(db, text):
    return next(id for content, id in current(db).items() if content.endswith(text))


def items(db, question=QUESTION, **options):
    return [item.content for item in db.memory.recall(question, **options)[0].section.items]


def texts(db, question=QUESTION):
    """Return what the terminal, ``context``, the hook and the core tool give."""
    given = [memoradb("memory", "recall", question, "--data", "data").stdout, db.memory.context(question).text]
    given.append(db.memory.run(remind, {"prompt": question}).text)

    async def ask(client):
        given.append(json.dumps(await call(client, "recall_memories", question=question)))

    config = ServerConfig(http_port=0, wire_port=0, mcp_port=free_port(), mcp_tools="core", grace_seconds=0)
    with running(db, config):
        talk(f"http://127.0.0.1:{config.mcp_port}/mcp", ask)
    return given


def test_a_section_comes_whole_and_in_order_with_its_path_once(db):
    import_recipe()
    assert items(db, limit=1) == DOUGH + TOPPING
    assert db.memory.recall("caraway")[0].heading == "Quince galette > Ingredients > Dough"
    assert items(db, "caraway") == DOUGH
    for text in texts(db):
        assert re.findall("|".join(DOUGH + TOPPING), text) == DOUGH + TOPPING
        assert text.count("Ingredients") == 1 and "partial" not in text.lower()


def test_a_question_that_names_a_short_note_gets_all_of_it(db):
    import_recipe()
    assert items(db, "How do I bake the quince galette?") == [*DOUGH, *TOPPING, "1. Knead it.", "2. Bake it."]


def test_edits_and_a_second_import_keep_the_order(db):
    import_recipe()
    corrected = id_of(db, "sea salt")
    db.memory.update(corrected, content="rock salt\nground")
    db.memory.update(id_of(db, "ice water"), content="cider", mode="changed")
    import_recipe(dough=["caraway", "sugar", *DOUGH[1:5]])
    assert items(db) == ["caraway", "sugar", "cold butter", "rock salt\nground", "cider", "one yolk", *TOPPING]
    (found,) = [memory for memory in db.memory.recall("rock salt for the dough") if memory.id == corrected]
    assert found.heading == "Quince galette > Ingredients > Dough"
    assert "Dough" in found.why


def test_items_as_earlier_releases_left_them(db):
    import_recipe()
    db.memory.update(id_of(db, "sea salt"), content="rock salt")
    db.execute("MATCH (m:Memory) REMOVE m.position, m.heading, m.cues, m.sources")
    assert items(db) == [item.replace("sea", "rock") for item in DOUGH + TOPPING]


def test_forgotten_expired_and_foreign_items_are_neither_given_nor_counted(db):
    import_recipe()
    for text, mode in zip(DOUGH, ("retract", "archive", "hide"), strict=False):
        db.memory.forget(id_of(db, text), mode)
    db.memory.update(id_of(db, DOUGH[3]), valid_from="2001-01-01", valid_to="2002-01-01")
    db.execute("MATCH (m:Memory {id: $id}) SET m.status = 'pending', m.withheld = true", {"id": id_of(db, DOUGH[4])})
    import_recipe("--space", "bo")
    assert items(db) == DOUGH[5:] + TOPPING
    assert items(db.restricted("bo")) == DOUGH + TOPPING
    for text in texts(db):
        assert "caraway" in text and not re.search("|".join([*DOUGH[:5], "artial"]), text)


@pytest.mark.parametrize("history", ["new", "earlier release"])
def test_two_notes_of_one_name_are_not_mixed(db, history):
    for folder, listed in (("home", DOUGH), ("work", TOPPING)):
        Path(folder).mkdir()
        Path(folder, "Shopping.md").write_text("".join(f"- {item}\n" for item in listed))
        bring(f"{folder}/Shopping.md")
        if history == "earlier release" and folder == "home":
            db.execute("MATCH (m:Memory) REMOVE m.position, m.sources")
    assert (items(db, "cold butter"), items(db, "dark honey")) == (DOUGH, TOPPING)


@pytest.mark.parametrize("words", [0, 25, 45, 60, 90])
def test_a_small_context_keeps_its_budget_and_says_what_is_partial(db, words):
    import_recipe()
    context = db.memory.context(QUESTION, words=words)
    assert context.words <= words
    assert not context.text or "partial" in context.text or all(item in context.text for item in DOUGH + TOPPING)


def test_a_section_of_5_000_items_is_bounded_and_can_be_read_on(db):
    Path("Attic.md").write_text("## Inventory\n" + "".join(f"- crate {number}\n" for number in range(5_000)))
    bring("Attic.md")
    for text in texts(db, "What is in the attic inventory?"):
        assert len(text) < 15_000 and re.search("of 5,?000 items", text) and '"cut"' not in text
    assert items(db, None, id=id_of(db, "crate 700"))[:2] == ["crate 700", "crate 701"]


def test_the_hook_gives_a_note_whose_title_is_asked_for_among_unknown_words(db):
    import_recipe()
    assert "all 14 items" in db.memory.run(remind, {"prompt": "Give me my quince galette recipe"}).text
    assert not db.memory.run(remind, {"prompt": "Give me a leek galette recipe"}).text
