"""The Briefing page shows what the hook prints."""

import json

import pytest
from playwright.sync_api import expect

from memoradb.memql.time_zone import set_zone
from memoradb.server.access.tokens import add_token
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.assistants.claude_sessions import Client, home  # noqa: F401 - a fixture
from tests.ports import free_port
from tests.repositories import a_repository, git
from tests.window.visitor import Visitor


@pytest.fixture
def db(home):  # noqa: F811
    return home.db


def test_the_page_has_the_text_of_the_hook(home, db, window, axe, monkeypatch) -> None:  # noqa: F811
    for name in ("HOME", "USERPROFILE", "CLAUDE_CONFIG_DIR"):
        monkeypatch.setenv(name, str(home.path))
    page = window("briefing?assistant=claude-code")

    def expect_as_in(folder) -> str:
        session = Client(home, folder)
        session.start()
        page.wait_for_function("text => document.querySelector('pre')?.textContent === text", arg=session.told)
        return session.told

    repository, thesis = home.repository("alpha"), home.path / "thesis"
    figures = thesis / "figures"
    figures.mkdir(parents=True)
    db.memory.store("Answer in short sentences", type="preference")
    db.memory.store("The user is allergic to shellfish", importance=4, personal=True)
    db.memory.store("Use British spelling", type="decision", project=str(thesis))
    db.memory.store("Draw with thin lines", type="decision", project=str(figures))
    db.memory.store("We deploy with make ship", type="decision", project=str(repository))  # before it had a remote
    Client(home, repository).turn("push it", "The rounding of sums is half done.")
    assert "shellfish" in expect_as_in(home.path)

    page.get_by_label("Project").select_option("example.org/alpha")
    told = expect_as_in(repository)
    assert "half done" in told and "make ship" in told and "shellfish" not in told
    expect(page.get_by_label("Branch").locator("option")).to_have_text(["work", "main"])
    axe(page)
    page.get_by_label("Branch").select_option("main")
    git(repository, "checkout", "-B", "main")
    assert "half done" not in expect_as_in(repository)

    page.get_by_label("Project").select_option(str(figures))
    told = expect_as_in(figures)
    assert "British" in told and "shellfish" in told
    expect(page.get_by_label("Branch")).to_have_count(0)

    line = page.get_by_role("listitem").filter(has_text="thin lines")
    line.hover()
    line.get_by_role("button", name="Leave out").dblclick()
    expect(page.get_by_role("status")).to_contain_text("Left “Draw with thin lines” out of the briefing")
    told = expect_as_in(figures)
    assert "thin lines" not in told and "British" in told


def test_a_restricted_caller_learns_the_zone_and_only_its_own_branches(db, built, tmp_path) -> None:
    folder = str(a_repository(tmp_path / "work", "https://example.org/private.git"))
    set_zone(db.execute, "Asia/Tokyo")
    for space in ("ada", "bo"):
        id = db.memory.store("Half done", project=folder, space=space).id
        db.execute("MATCH (m:Memory {id: $id}) SET m.branch = $branch", {"id": id, "branch": f"work-of-{space}"})
    secret = add_token(db.storage.path, "ada", spaces=("ada",))
    config = ServerConfig(http_port=free_port(), wire_port=0, mcp_port=0, grace_seconds=0)
    with running(db, config):
        ada = Visitor(f"http://127.0.0.1:{config.http_port}/?token={secret}")
        about = json.loads(ada.ask("api/store/about", {"project": folder}).body)
        place = about["place"]
        assert place == {"current_project": [folder], "branches": ["work-of-ada", "main"], "is_repository": True}
        assert ada.ask("api/store/about", {"project": 1}).status == 400
        assert about["zone"] == "Asia/Tokyo"
