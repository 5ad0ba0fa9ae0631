"""Every view says who said a memory, where and when. Views without content have no tab."""

import json

import pytest
from playwright.sync_api import expect

from memoradb.exchange.importing import import_source
from tests.window.visitor import Visitor


@pytest.fixture
def sessions(db, tmp_path) -> None:
    """Two sessions of Claude Code, imported from its folder."""
    folder = tmp_path / ".claude" / "projects" / "-shop"
    folder.mkdir(parents=True)
    for id, prompt, reply in (
        ("a1", "Why is the cart slow?", "It lacks an index."),
        ("b2", "Rename the till", "Done."),
    ):
        with (folder / f"{id}.jsonl").open("w") as file:
            for role, text in (("user", prompt), ("assistant", reply)):
                message = {"role": role, "content": [{"type": "text", "text": text}], "stop_reason": "end_turn"}
                record = {"type": role, "sessionId": id, "uuid": id + role, "timestamp": "2023-07-04T09:30:00Z"}
                print(json.dumps(record | {"message": message}), file=file)
    import_source(db, folder.parent)


def test_a_caption_tells_whose_words_a_memory_has(db, built, link) -> None:
    authors = {
        db.memory.store("I row", source="human_curation").id: "user",
        db.memory.store("Do I row?", session="talk", role="person").id: "user",
        db.memory.store("You row", session="talk", speaker="assistant").id: "assistant",
        db.memory.store("Bo rows", session="club", speaker="Bo").id: "other",
        db.memory.store("Somebody rows").id: None,
    }
    visitor = Visitor(link)
    found = json.loads(visitor.ask("api/store/captions", {"ids": [*authors, "unknown"]}).body)
    assert {id: caption.get("author") for id, caption in found.items()} == authors
    assert [caption.get("speaker") for caption in found.values()] == [None, None, None, "Bo", None]
    assert json.loads(visitor.ask("api/store/titles", {"ids": ["club", "unknown"]}).body) == {"club": "club"}
    assert visitor.ask("api/store/captions", {"ids": [1]}).status == 400


def test_the_list_and_the_log_have_the_same_caption(sessions, window) -> None:
    for address in ("memories", "log"):
        captions = window(address).locator(".caption", has_text="Why is the cart slow?")
        for who in ("You", "Assistant"):
            parts = captions.filter(has_text=who).first.locator("> *")
            expect(parts).to_have_text([who, "Why is the cart slow? · Claude Code sessions", "4 Jul 2023"])
    expect(window("timeline").get_by_role("heading", name="Rename the till")).to_be_visible()


def test_a_source_opens_on_its_conversations_which_are_searched_and_removed(db, sessions, window, axe) -> None:
    page = window("sources")
    page.get_by_role("link", name="Claude Code sessions").click()
    listed = page.get_by_role("list", name="Conversations and notes").get_by_role("link")
    expect(listed).to_have_count(2)
    axe(page)
    page.get_by_role("searchbox").fill("index")
    expect(listed).to_have_count(1)
    listed.click()
    expect(page.get_by_role("heading", level=1)).to_have_text("Why is the cart slow?")
    expect(page.locator(".caption b")).to_have_text(["You", "Assistant"])
    page.get_by_role("button", name="Remove…").click()
    page.get_by_role("button", name="Remove", exact=True).click()
    expect(page.get_by_role("main")).to_contain_text("2 removed")
    assert {memory.content for memory in db.memory.browse().memories} == {"Rename the till", "Done."}


def test_facts_and_stale_have_tabs_only_with_content(db, window) -> None:
    evidence = db.memory.store("The ferry leaves at nine").id
    db.memory.store("We take the ferry", type="decision", based_on=[evidence])
    memories, review = (window(address).get_by_role("banner") for address in ("memories", "review"))
    expect(memories).to_contain_text("Store “store”")
    expect(memories.get_by_role("link")).to_have_text(["List", "Topics", "Timeline"])
    expect(review).to_contain_text("Store “store”")
    expect(review.get_by_role("link")).to_have_count(0)

    db.memory.store("Ada lives in Rome", subject="Ada", predicate="lives_in", object="Rome")
    db.memory.forget([evidence], "retract")

    expect(memories.get_by_role("link", name="Facts")).to_be_visible()
    expect(review.get_by_role("link", name="Stale")).to_be_visible()


def test_lists_show_types_fields_and_what_a_day_was_about_and_name_a_source_once(db, window, axe, tmp_path) -> None:
    files = {
        "Crew.txt": "21/03/2025, 09:14 - Ada: Hi\n21/03/2025, 09:15 - Bo: <b>The boat</b> needs new oars\n",
        "Dune.md": "---\n作者: Herbert\nread by:\n  - Ada\n  - Bo\n---\nVerdict: worth it\n",
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text, "utf-8")
        import_source(db, tmp_path / name)
    evidence = db.memory.store("The ferry leaves at nine", type="fact").id
    db.memory.store("We take the ferry", type="decision", based_on=evidence)
    db.memory.update(evidence, "The ferry leaves at ten")

    page = window("memories")
    expect(page.get_by_role("link", name="We take the ferry").locator(".type, .tag")).to_have_text(
        ["Decision", "Stale"]
    )
    expect(page.get_by_role("link", name="new oars").locator(".caption > *")).to_have_text(
        ["Bo", "Crew", "21 Mar 2025"]
    )
    expect(page.locator(".fields-of-note > *")).to_have_text(["作者:", "Herbert", "read by:", "Ada, Bo"])
    axe(page)
    page.get_by_role("link", name="Timeline").click()
    expect(page.get_by_role("heading", name="<b>The boat</b> needs new oars")).to_be_visible()
