"""Filling a store from the window: the empty page, adding, uploads and the sample."""

import json
import subprocess
import threading
from urllib.parse import urlencode

from playwright.sync_api import expect

from memoradb.core.host.hook_folder import FAILED, HookFolder
from memoradb.memory.embed.embedder import FunctionEmbedder
from memoradb.memory.embed.upkeep import VectorUpkeep
from memoradb.server.access.owner_token import ensure_token
from memoradb.server.access.tokens import add_token
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.ports import free_port
from tests.waiting import eventually
from tests.window import browser
from tests.window.visitor import Visitor

CHAT = "21/03/2025, 10:00 - Ada: The kiln is hot\n21/03/2025, 10:01 - Bo: Mind the kiln door\n"


def upload(visitor: Visitor, name: str, body: dict, **options: str):
    answer = visitor.ask(f"api/import?{urlencode({'name': name, **options})}", body)
    return answer.status, json.loads(answer.body)


def test_an_empty_store_is_filled_by_hand_and_from_a_file(db, window, axe) -> None:
    page = window()
    expect(page.get_by_role("button", name="Load the sample")).to_be_visible()
    axe(page)
    page.get_by_role("button", name="Write a memory").click()
    page.get_by_role("textbox", name="text").fill("I fire on Fridays")
    page.get_by_label("Project").fill("pottery")
    page.get_by_role("button", name="Store").click()
    expect(page.get_by_role("link", name="I fire on Fridays").locator(".caption b")).to_have_text("You")
    assert db.memory.browse(project="pottery").total == 1

    page.get_by_role("button", name="Import a file").click()
    dialog = page.get_by_role("dialog")
    for name, text, report in (
        ("chat.txt", CHAT, "2 memories stored."),
        ("chat.txt", CHAT, "2 already there."),
        ("note.md", "Glaze needs a day to dry.", "1 memory stored."),
        ("note.md", "Clay keeps in a bag.", "1 memory stored. Read notes"),
        ("odd.json", '{"a": 1}', "Failed: files in no known format"),
        ("orders.csv", "order,amount\n1,2\n", "to make a graph of them, run memoradb import"),
    ):
        page.get_by_label("File", exact=True).set_input_files({"name": name, "mimeType": "", "buffer": text.encode()})
        dialog.get_by_role("button", name="Import").click()
        expect(dialog).to_contain_text(report)
    axe(page)
    page.keyboard.press("Escape")
    assert (db.memory.browse().total, db.memory.review().total) == (5, 0)
    page.get_by_role("button", name="Filters").click()
    page.get_by_label("Speaker").select_option("Bo")
    expect(page.get_by_role("link", name="kiln")).to_have_count(1)
    for view in ("Memories", "Timeline"):
        page.get_by_role("link", name=view, exact=True).click()
        expect(page.locator("main li", has_text="Mind the kiln door").locator(".caption b")).to_have_text("Bo")
    page.get_by_role("link", name="Topics").click()
    expect(page.get_by_role("button", name="kiln, 2 memories", exact=True)).to_be_visible()


def test_new_keeps_its_fields_and_stores_and_pins_in_one_change(db, window) -> None:
    page = window()
    page.get_by_role("button", name="New memory").click()
    page.get_by_role("textbox", name="text").fill("I fire on Fridays")
    page.get_by_role("combobox", name="Space").fill("studio")
    page.get_by_label("Pin it").check()
    page.keyboard.press("Escape")
    page.get_by_role("button", name="New memory").click()
    page.get_by_role("combobox", name="Project").press("Control+Enter")
    expect(page.get_by_text("Stored and pinned.")).to_be_visible()
    assert [(memory.space, memory.pinned) for memory in db.memory.browse().memories] == [("studio", True)]
    browser.settle(page)
    page.keyboard.press("z")
    expect(page.get_by_text("Undone: Stored and pinned.")).to_be_visible()
    assert db.memory.browse().total == 0


def test_a_file_that_is_too_large_is_refused_in_plain_words(db, context) -> None:
    config = ServerConfig(http_port=free_port(), wire_port=0, mcp_port=0, grace_seconds=0, body_bytes_max=1 << 20)
    with running(db, config):
        page = context.new_page()
        page.goto(f"http://127.0.0.1:{config.http_port}/?token={ensure_token(db.storage.path)}")
        page.get_by_role("button", name="Import a file").click()
        browser.upload(page, "note.md", "clay " * 300_000, "Import")
        refusal = "Nothing was stored: the file is larger than the 1 MB that an upload may have."
        expect(page.get_by_role("alert")).to_have_text(refusal)


def test_a_file_in_a_code_page_is_refused_until_its_encoding_is_named(db, window) -> None:
    page = window()
    page.get_by_role("button", name="Import a file").click()
    dialog = page.get_by_role("dialog")
    file = {"name": "note.md", "mimeType": "", "buffer": "Doğan keeps bees.".encode("cp1254")}
    page.get_by_label("File", exact=True).set_input_files(file)
    for encoding, report in (("", "cp1254 gives 'Doğan'"), ("cp1254", "1 memory stored.")):
        page.get_by_label("Encoding").fill(encoding)
        dialog.get_by_role("button", name="Import").click()
        expect(dialog).to_contain_text(report)
    assert db.execute("MATCH (m:Memory) RETURN m.content").value() == "note\nDoğan keeps bees."


def test_the_sample_keeps_to_its_space_and_is_erased_in_one_step(db, window) -> None:
    page = window()
    page.get_by_role("button", name="Load the sample").click()
    expect(page.get_by_role("banner")).to_contain_text("Space sample")
    page.get_by_role("button", name="New memory").click()
    expect(page.get_by_role("dialog").get_by_role("combobox", name="Space")).to_have_value("")
    page.keyboard.press("Escape")
    page.get_by_role("link", name="Activity").click()
    page.get_by_role("link", name="Briefing").click()
    expect(page.locator("pre")).to_contain_text("made-up person")
    assert db.memory.briefing().text == ""
    page.get_by_role("link", name="Memories", exact=True).click()
    page.get_by_role("button", name="Erase every trace").click()
    page.get_by_role("button", name="Erase, with no undo").click()
    expect(page.get_by_role("heading", name="Erased")).to_be_visible()
    assert db.memory.browse(state="all").total == 0


def test_a_failed_capture_shows_above_every_view(db, window) -> None:
    page = window()
    expect(page.get_by_text("Nothing is remembered yet")).to_be_visible()
    expect(page.get_by_role("alert")).to_have_count(0)
    HookFolder(db.storage.path).write(f"a{FAILED}", "The disk is full.")
    page.reload()
    problem = "1 session waits to be captured. The last try failed: The disk is full."
    expect(page.get_by_role("alert")).to_have_text(problem)


def test_the_backlog_of_vectors_shows_above_every_view(db, window) -> None:
    db.memory.store_all([{"content": f"Note {number}"} for number in range(3)])
    may_embed = threading.Event()
    upkeep = VectorUpkeep(db, FunctionEmbedder(lambda texts: [[1.0, may_embed.wait()] for _ in texts]))
    upkeep.start()
    try:
        eventually(lambda: upkeep.waiting)
        expect(window().get_by_text("Memories that the model has yet to embed: 3.")).to_be_visible()
    finally:
        may_embed.set()


def test_a_store_without_memories_opens_on_its_graph(db, window) -> None:
    db.execute("CREATE (:Person {name: 'Ada'})-[:KNOWS]->(:Person {name: 'Bo'})")
    page = window()
    expect(page.get_by_role("button", name="Graph", exact=True)).to_have_attribute("aria-pressed", "true")
    page.get_by_role("link", name="Memories").click()
    expect(page.get_by_text("Nothing is remembered yet")).to_be_visible()


def test_an_upload_keeps_the_limits_of_its_caller(db, built) -> None:
    tokens, note = db.storage.path, {"content": "The kiln is hot"}
    secrets = add_token(tokens, "reader", read_only=True), add_token(tokens, "ada", spaces=("ada",))
    config = ServerConfig(http_port=free_port(), wire_port=0, mcp_port=0, grace_seconds=0)
    db.memory.store("Bo's own words", speaker="Bo", space="bo")
    with running(db, config):
        reader, ada = (Visitor(f"http://127.0.0.1:{config.http_port}/?token={secret}") for secret in secrets)
        assert upload(reader, "a.json", note)[0] == 400
        assert not upload(ada, "a.json", note, space="bo")[1].get("memories", {}).get("added")
        assert upload(ada, "../../a.json", note)[1]["memories"]["added"] == 1
        assert [upload(ada, name, note)[0] for name in ("", "..", "a" * 300)] == [400] * 3
        assert [one.ask("api/store/sample", {}).status >= 400 for one in (reader, ada)] == [True, True]
        ids = [one.id for one in db.memory.browse().memories]
        captions = json.loads(ada.ask("api/store/captions", {"ids": ids}).body)
        assert [caption["space"] for caption in captions.values()] == ["ada"]
        assert json.loads(ada.ask("api/store/about", {}).body)["path"] is None
    assert db.memory.browse().counts["space"] == {"ada": 1, "bo": 1}


def test_an_uploaded_session_learns_nothing_of_the_servers_folders(db, built, link, tmp_path) -> None:
    subprocess.run(["git", "init", "-q", tmp_path / "work"], check=True)
    subprocess.run(["git", "-C", tmp_path / "work", "remote", "add", "origin", "git@example.com:a/private"], check=True)
    line = {"type": "user", "uuid": "u", "parentUuid": None, "sessionId": "s", "cwd": str(tmp_path / "work")}
    line |= {"gitBranch": "main", "message": {"role": "user", "content": "Why does the kiln test fail?"}}
    assert upload(Visitor(link), "s.jsonl", line)[1]["memories"]["added"] == 1
    assert db.memory.browse().memories[0].project == str(tmp_path / "work")
