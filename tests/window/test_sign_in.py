"""Signing in to the web UI at the server's address, and out again."""

import hmac
import json
from dataclasses import replace
from pathlib import Path
from urllib.parse import quote, urlencode

import pytest
from playwright.sync_api import Locator, Page, expect

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.server.access.authority import FAILURES_MAX, Identity
from memoradb.server.access.owner_token import FILE, ensure_token
from memoradb.server.access.tokens import add_token
from memoradb.server.app import running
from memoradb.server.http.window_sessions import LIFETIME_NS, PER_USER_MAX, BrowserSessions
from tests.server.several_databases import several
from tests.window.console import button, editor
from tests.window.visitor import cookies_from

PASSWORD = "grüne Äpfel & 1+1"

WATCH_WRITES = """() => {
    const [written, setItem] = [window.written = [], Storage.prototype.setItem];
    Storage.prototype.setItem = function (key, value) { written.push(value); setItem.call(this, key, value) };
    navigation.onnavigate = ({destination}) => { written.push(destination.url) };
}"""


@pytest.fixture
def address(link) -> str:
    return link.partition("?")[0]


def add_user(db, name: str, role: str, change: str = "CHANGE NOT REQUIRED") -> None:
    db.execute(f"CREATE USER {name} SET PASSWORD $password {change}", {"password": PASSWORD})
    db.execute(f"GRANT ROLE {role} TO {name}")


def submit(page: Page, fields: dict[str, str]) -> None:
    for label, text in fields.items():
        page.get_by_label(label, exact=True).fill(text)
    page.get_by_role("button", name="Sign in").click()


def run(page: Page, text: str) -> None:
    page.get_by_role("link", name="Console").click()
    page.get_by_role("textbox", name="Query").fill(text)
    page.keyboard.press("Control+Enter")


def copied_cookies(page: Page) -> dict[str, str]:
    return {"Cookie": "; ".join("{name}={value}".format(**cookie) for cookie in page.context.cookies(page.url))}


def library(page: Page, tab: str) -> Locator:
    """Return the queries under a tab of the console's sidebar."""
    page.get_by_role("link", name="Console").click()
    button(page, tab).click()
    return page.get_by_role("region", name="Schema and queries").locator("code")


def test_users_sign_in_work_with_their_rights_and_sign_out(db, address, context, axe) -> None:
    db.memory.store("The ferry leaves at nine")
    add_user(db, "ada", "architect")
    add_user(db, "bo", "reader", change="")
    page = context.new_page()
    page.goto(address)
    submit(page, {"User": "ada", "Password": "not her password"})
    expect(page.get_by_role("alert")).to_have_text("The user's name or password is wrong.")
    axe(page)
    submit(page, {"Password": PASSWORD})
    run(page, "CREATE (:Order)")
    expect(page.get_by_text("nodes created: 1")).to_be_visible()
    assert [commit.principal for commit in db.changes()][-1] == "ada"

    account, copied = f"{page.url.partition('#')[0]}api/account", copied_cookies(page)
    assert context.request.get(account, headers=copied).json()["user"] == "ada"
    page.get_by_role("button", name="Sign out").click()
    page.wait_for_url(address)
    assert context.cookies() == [] and context.request.get(account, headers=copied).status == 401

    submit(page, {"User": "bo", "Password": PASSWORD})
    expect(page.get_by_role("alert")).to_contain_text("must change your password")
    submit(page, {"Password": PASSWORD, "New password": "one of his own"})
    run(page, "MATCH (o:Order) DELETE o")
    expect(page.get_by_role("alert")).to_contain_text("read")
    run(page, "MATCH (o:Order) RETURN count(o)")
    expect(page.get_by_role("cell")).to_have_text("1")
    db.execute("ALTER USER bo SET PASSWORD 'yet another one'")
    expect(page.get_by_role("link", name="Sign in")).to_be_visible()


def test_wrong_passwords_are_limited_and_do_not_tell_which_users_exist(db, address, context, monkeypatch) -> None:
    monkeypatch.setattr("memoradb.server.access.authority.PAUSE_SECONDS", 3_600)
    add_user(db, "ada", "reader")

    def attempts(user: str) -> list[tuple[int, str]]:
        pages = []
        for password in ["wrong"] * FAILURES_MAX + [PASSWORD]:
            answer = context.request.post(f"{address}window/sign-in", form={"user": user, "password": password})
            pages.append((answer.status, answer.text().replace(f'"{user}"', "")))
        return pages

    known = attempts("ada")
    assert known == attempts("eve")
    assert "Too many wrong passwords" in known[-1][1] and context.cookies() == []


def test_a_server_without_authentication_needs_no_form_until_it_has_a_token(db, address, context) -> None:
    page = context.new_page()
    page.goto(f"{address}#/console")
    expect(page.get_by_role("textbox", name="Query")).to_be_visible()
    about = f"{page.url.partition('#')[0]}api/store/about"
    assert context.request.post(about).ok
    token = add_token(db.storage.path, "laptop")
    assert context.request.post(about).status == 401
    foreign = {"Origin": "http://127.0.0.1:1"}
    assert context.request.post(f"{address}window/sign-in", form={"token": token}, headers=foreign).status == 403
    page.goto(address)
    submit(page, {"Token": token})
    expect(page.get_by_role("banner")).to_contain_text("Signed in as laptop")


def test_the_form_leads_to_the_database_in_its_address_and_repeats_input_as_text(tmp_path) -> None:
    with several(tmp_path, "shop") as served:
        add_user(served.database, "bo", "reader", change="")
        refused = served.request("POST", "/db/%22%3E%3Cimg%3E/window/sign-in", b"user=%22%3E%3Cimg%3E\xff")
        fields = {"user": "bo", "password": PASSWORD, "new_password": "one of his own"}
        changed = served.request("POST", "/db/shop/window/sign-in", urlencode(fields).encode())
    assert refused.status == 403 and b"&lt;img&gt;" in refused.body and b"<img>" not in refused.body
    assert changed.headers["Location"].endswith("/db/shop/")


def test_a_user_switches_databases_and_signs_out_of_all_with_everybody_else(tmp_path, context, axe) -> None:
    with several(tmp_path, "hr", "payroll", "shop") as served:
        for statement in ("CREATE ROLE clerk", "GRANT ACCESS ON DATABASE hr, shop TO clerk"):
            served.database.execute(statement)
        served.database.execute("GRANT MATCH {*} ON GRAPH hr, shop TO clerk")
        add_user(served.database, "ada", "clerk")
        token, other, page = add_token(str(tmp_path / "system"), "laptop"), context.new_page(), context.new_page()
        elsewhere = served.request("GET", f"/db/hr/?token={token}").headers
        other.goto(f"{served.http_url}/db/payroll/?token={token}")
        expect(button(other, "Database payroll")).to_be_visible()
        signed_in = [(other.url, copied_cookies(other))]

        page.goto(f"{served.http_url}/db/payroll/")
        submit(page, {"User": "ada", "Password": PASSWORD})
        expect(page.get_by_role("alert")).to_contain_text("no access")
        databases = page.get_by_role("navigation", name="Databases").get_by_role("link")
        expect(databases).to_have_text(["hr", "shop"])
        expect(button(page, "Create")).to_be_hidden()
        databases.last.click()
        expect(page.get_by_role("cell")).to_contain_text("shop")  # the overview
        button(page, "Save").click()
        signed_in.append((page.url, copied_cookies(page)))
        button(page, "Database shop").click()
        expect(databases).to_have_text(["hr", "shop"])
        axe(page)
        databases.first.click()
        expect(button(page, "Database hr")).to_be_visible()
        expect(page.get_by_role("banner")).to_contain_text("Signed in as ada")
        expect(page.get_by_role("cell")).to_contain_text("hr")
        expect(button(page, "Save")).to_be_enabled()  # the same query, which is saved only in `shop`
        signed_in.append((page.url, copied_cookies(page)))

        def statuses() -> list[int]:
            asked = [(f"{url.partition('#')[0]}api/store/about", cookies) for url, cookies in signed_in]
            return [context.request.post(url, headers=cookies).status for url, cookies in asked]

        assert statuses() == [200] * 3
        button(page, "Sign out").click()
        for tab in (page, other):
            tab.wait_for_url(f"{served.http_url}/")
        assert statuses() == [401] * 3
        page.go_back()
        expect(page.get_by_role("heading")).to_have_text("This browser is not signed in")
        other_browser = {"Cookie": cookies_from(elsewhere)}
        assert served.request("GET", f"{elsewhere['Location']}api/account", None, other_browser).status == 200


def test_the_link_of_a_server_without_databases_leads_to_a_first_one(tmp_path, context, axe) -> None:
    (tmp_path / "system").mkdir()
    with several(tmp_path, token=(token := ensure_token(str(tmp_path / "system")))) as served:
        page = context.new_page()
        page.goto(f"{served.http_url}/?token={token}")
        expect(page.get_by_text("There is no database yet.")).to_be_visible()
        page.get_by_label("New database").fill("no/name")
        button(page, "Create").click()
        expect(page.get_by_role("alert")).to_contain_text("not a valid name")
        axe(page)
        page.get_by_label("New database").fill("shop")
        created = []
        page.on("request", lambda request: "/db/system/" in request.url and created.append(request))
        button(page, "Create").evaluate("create => { create.click(); create.click() }")
        expect(button(page, "Database shop")).to_be_visible()
        expect(page.get_by_role("banner")).to_contain_text("Signed in as Owner")
        assert len(created) == 1
        page.clock.install()
        served.request("POST", "/query", {"query": "DROP DATABASE shop"}, {"Authorization": f"Bearer {token}"})
        expect(page.get_by_text("This database no longer exists.")).to_be_visible()
        page.evaluate(
            "() => { const send = fetch; window.asked = []; fetch = (...a) => (asked.push(a[0]), send(...a)) }"
        )
        page.clock.run_for(10_000)
        assert "feed" not in page.evaluate("asked.join()")
        with page.expect_request("**/api/feed*"):
            page.keyboard.press("Shift")
        page.reload()
        expect(page.get_by_role("alert")).to_contain_text("There is no database `shop`.")


def test_no_password_reaches_the_address_or_the_storage(window) -> None:
    page = window("console?query=" + quote("CREATE USER zed SET PASSWORD 'secret 1'"))
    expect(editor(page)).to_be_visible()
    assert "secret" not in page.url
    page.evaluate(WATCH_WRITES)
    button(page, "Parameters").click()
    for parameters, text in (
        ("", "EXPLAIN CREATE USER zed SET /* now */ PASSWORD 'secret 2'"),
        ("", "ALTER CURRENT USER SET PASSWORD FROM 'secret 3' TO 'secret 4'"),
        ("", "CREATE USER zed SET PASWORD 'secret 5'"),
        ("", "RETURN 1; LOAD CSV FROM 'file://ada:secret6@/a.csv' AS row RETURN row"),
        ("{p: 'secret 7'}", "EXPLAIN CREATE USER zed SET PASSWORD $p"),
        ("{p: 'secret 7'}", "RETURN 'the parameters stay'"),
    ):
        page.get_by_label("Parameters").fill(parameters)
        editor(page).fill(text)
        with page.expect_response("**/api/console/run"):
            page.keyboard.press("Control+Enter")
        expect(button(page, "Run Ctrl Enter")).to_be_visible()
        expect(button(page, "Save")).to_be_disabled()
    page.get_by_role("link", name="Sources").click()  # which keeps the draft
    expect(editor(page)).to_be_hidden()
    run(page, "MATCH (u) RETURN u.password")
    page.wait_for_url("**/*u.password*")
    written = page.evaluate("written.join()")
    assert "u.password" in written and "secret" not in written


def test_queries_follow_the_user_and_the_database_and_come_from_the_last_release(tmp_path, context) -> None:
    system = tmp_path / "system"
    system.mkdir()
    with several(tmp_path, "shop", token=(token := ensure_token(str(system)))) as served:
        add_user(served.database, "ada", "reader")
        served.database.execute("ALTER USER ada SET HOME DATABASE shop")
        Path(system, ".window-key").write_text("the old link\n")
        hashed = served.server.endpoint.authority.catalogue.users["ada"].password
        page = context.new_page()
        page.goto(served.http_url)
        for prefix, seed, texts in (
            ("", hashed, ["RETURN 'at home'", "ALTER USER ada SET/**/PASSWORD 'secret'"]),
            ("/db/shop", hashed, ["RETURN 'by name'"]),
            ("/db/hr", hashed, ["RETURN 'elsewhere'"]),
            ("/db/shop", "the old link", ["RETURN 'of the owner'"]),
        ):
            key = f"{prefix}/window/{hmac.digest(seed.encode(), b'place', 'sha256')[:8].hex()}/saved"
            value = json.dumps([{"text": text, "parameters": ""} for text in texts])
            page.evaluate("([key, value]) => localStorage.setItem(key, value)", [key, value])
        submit(page, {"User": "ada", "Password": PASSWORD})
        expect(page.get_by_role("cell")).to_contain_text("shop")  # the overview
        run(page, "RETURN 'new'")
        button(page, "Save").click()
        saved = library(page, "Saved")
        expect(saved).to_have_count(3)
        assert sorted(text.split("'")[1] for text in saved.all_inner_texts()) == ["at home", "by name", "new"]

        served.database.execute("ALTER USER ada SET PASSWORD 'another one' CHANGE NOT REQUIRED")
        page.goto(f"{served.http_url}/db/shop/")
        submit(page, {"User": "ada", "Password": "another one"})
        expect(library(page, "Saved")).to_have_count(3)
        expect(library(page, "History")).to_contain_text(["RETURN 'new'"])
        page.goto(f"{served.http_url}/db/shop/?token={token}#/console")
        expect(library(page, "Saved")).to_have_text(["RETURN 'of the owner'"])
        expect(editor(page)).not_to_contain_text("new")
        page.goto("about:blank")  # or it would ask the stopped server for changes

    Path(system, FILE).unlink()
    config = replace(served.server.endpoint.config, token=ensure_token(str(system)))
    with memoradb.open(tmp_path / "shop") as shop, running(shop, config):  # alone, and with a new token
        page.goto(f"{served.http_url}/?token={config.token}#/console")
        expect(library(page, "Saved")).to_have_text(["RETURN 'of the owner'"])
        page.close()


def test_sessions_expire_and_a_user_displaces_only_their_own() -> None:
    clock, ada, bo = ManualClock(), Identity("ada", "ada:"), Identity("bo", "bo:")
    sessions = BrowserSessions(clock)
    ticket = sessions.begin(ada, "hers")
    others = [sessions.begin(bo, "his") for _ in range(PER_USER_MAX + 1)]
    assert list(map(sessions.find, [ticket, *others[:2]])) == [ada, None, bo]
    clock.advance(LIFETIME_NS)
    assert sessions.find(ticket) is None
