"""Who gets into the window, and what ``memoradb window`` does when the store changes hands."""

import asyncio
import gzip
import json
import re
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from memoradb.cli.access import Access
from memoradb.cli.banner import announcement
from memoradb.server.access.owner_token import FILE
from memoradb.server.access.tokens import add_token, revoke_token
from memoradb.server.config import ServerConfig
from memoradb.server.core import core_of
from memoradb.server.http.window import SharedReads
from memoradb.server.proxy import contents_of
from memoradb.server.settings import Settings
from tests.end_to_end.processes import environment, memoradb_command, running
from tests.window.visitor import Visitor

pytestmark = pytest.mark.usefixtures("built")


def test_the_link_gives_a_cookie_for_this_page_alone(db, link) -> None:
    owner = Visitor(link)
    assert {"HttpOnly", "SameSite=Strict", f"Path={owner.place}"} <= set(owner.first.headers["Set-Cookie"].split("; "))
    assert [owner.store(Cookie=""), owner.store(Origin="http://127.0.0.1:1"), owner.store()] == [401, 403, 200]
    assert owner.store(Cookie=owner.cookie.partition(";")[0]) == 401  # the browser's id is gone, as after a sign-out
    assert owner.ask("api/feed", Cookie="").status == owner.ask("api/console/run", {}, Cookie="").status == 401
    assert Path(db.storage.path, FILE).stat().st_mode & 0o077 == 0


def test_behind_a_proxy_the_home_page_names_the_address_that_the_client_used(link) -> None:
    visitor = Visitor(link)
    proxied = visitor.ask("/", **{"Host": "localhost:8443", "X-Forwarded-Proto": "https"}).body.decode()
    assert "shell --url https://localhost:8443<" in proxied and ".owner-token" not in proxied
    assert f"shell --url http://{urlsplit(link).netloc}<" in visitor.ask("/").body.decode()


def test_behind_a_tls_proxy_the_cookie_is_never_sent_unencrypted(link) -> None:
    owner = Visitor(link)
    proxied = owner.ask(f"/?{urlsplit(link).query}", **{"X-Forwarded-Proto": "https"})
    assert ["; Secure" in cookie for cookie in proxied.headers.get_all("Set-Cookie")] == [True, True]
    assert "; Secure" not in owner.first.getheader("Set-Cookie")


@pytest.mark.parametrize("token", ["", "wrong", "%C3%A4"])
def test_without_the_token_there_is_the_short_page(link, token) -> None:
    stranger = Visitor(f"{link.partition('=')[0]}={token}")
    assert b"Long-term memory" in stranger.first.body and not stranger.cookie


def test_files_are_compressed_and_under_the_policy(link) -> None:
    owner = Visitor(link)
    page = owner.ask("", **{"Accept-Encoding": "gzip"})
    assert gzip.decompress(page.body) == owner.ask("").body
    assert re.match("default-src 'none'(?!.*unsafe)", page.headers["Content-Security-Policy"])
    assert {owner.ask(name).status for name in ("missing.js", "assets", "../http/home.html")} == {404}


def test_a_server_with_tokens_admits_only_those_with_their_rights(db, link) -> None:
    earlier = Visitor(link)
    reader = Visitor(f"{link.partition('=')[0]}={add_token(db.storage.path, 'ada', read_only=True)}")
    assert [earlier.store(), reader.store(), reader.ask("api/memory/recent", {}).status] == [401, 400, 200]
    revoke_token(db.storage.path, "ada")
    assert reader.ask("api/memory/recent", {}).status == 401
    with Access(Settings({}, {}), ServerConfig(), db.storage.path) as access:
        lines = announcement(ServerConfig(), access, db.storage.path, contents_of(db))
    assert "See it in your browser: http://127.0.0.1:8080/" in lines


def test_the_feed_tells_of_changes_and_questions(db, link) -> None:
    owner = Visitor(link)
    marks = [json.loads(owner.ask("api/feed").body)]
    for operation, inputs in ("store", {"content": "Tea"}), ("recall", {"question": "Tea?"}):
        owner.ask(f"/api/v1/memory/{operation}", inputs)
        marks.append(json.loads(owner.ask(f"api/feed?after={marks[-1]}").body))
    assert len(set(marks)) == 3


def test_windows_share_a_refresh_until_something_changes(db, link, monkeypatch) -> None:
    monkeypatch.setattr("memoradb.server.http.window.SHARED_SECONDS", 1e9)
    owner = Visitor(link)
    assert {owner.ask("api/memory/recent?refresh", {}).status for _ in range(10)} == {200}
    assert core_of(db).served.by_protocol["window"] == 1
    owner.store()
    assert b"ferry" in owner.ask("api/memory/recent?refresh", {}).body


def test_a_queued_refresh_takes_an_answer_begun_after_it_came_but_no_older_one() -> None:
    async def answers() -> list[dict]:
        reads, go, waiting = SharedReads(), asyncio.Event(), []

        async def read() -> dict:
            position = len(waiting)
            await go.wait()
            return {"position": position}

        for _ in range(4):  # each comes after another change
            waiting.append(asyncio.create_task(reads.answer("key", waiting.__len__, read, is_refresh=True)))
            await asyncio.sleep(0)
        go.set()
        return await asyncio.gather(*waiting)

    first, second, *later = asyncio.run(answers())
    assert (first, second) == ({"position": 1}, {"position": 4})
    assert all(answer is second for answer in later)


def test_the_command_opens_a_held_store_to_its_owner_alone_and_takes_it_over(db) -> None:
    settings = environment(MEMORADB_DATA=db.storage.path, BROWSER="echo opened %s")
    with running(memoradb_command("window", "--port", "0"), env=settings) as window:
        window.wait_for("opened file:")
        link = re.search('url=(.*)"', Path(window.lines[-1].removeprefix("opened file://")).read_text())[1]
        assert link in window.output
        owner = Visitor(link)
        assert owner.store() == 200
        assert [commit.principal for commit in db.changes()][-1] == "window"
        assert owner.ask("/query", {"query": "RETURN 1"}).status == owner.ask("/api/v1/changes").status == 401
        assert b"Observation" not in owner.ask("/").body
        for path in ("/", "/?token=wrong", "/window/sign-in"):
            page = owner.ask(path, Accept="text/html").body.decode()
            assert ".owner-token" in page and link.partition("=")[2] not in page
            assert re.findall('<input name="(.*?)"', page) == ["token"]
        db.close()
        window.wait_for("open now")
        assert b".owner-token" in owner.ask("/").body
        assert b"ferry" in owner.ask("api/memory/recent", {}).body
        assert window.terminate() == 0
