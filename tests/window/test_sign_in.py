"""Signing in to the web UI at the server's address, and out again."""

from urllib.parse import urlencode

import pytest
from playwright.sync_api import Page, expect

from memoradb.core.clock import ManualClock
from memoradb.server.authority import FAILURES_MAX, Identity
from memoradb.server.http.window_sessions import LIFETIME_NS, PER_USER_MAX, BrowserSessions
from memoradb.server.tokens import add_token
from tests.server.several_databases import several

PASSWORD = "grüne Äpfel & 1+1"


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

    about, (cookie,) = f"{page.url.partition('#')[0]}api/store/about", context.cookies()
    copied = {"Cookie": f"memoradb={cookie['value']}"}
    assert context.request.post(about, headers=copied).json()["user"] == "ada"
    page.get_by_role("button", name="Sign out").click()
    page.wait_for_url(address)
    assert context.cookies() == [] and context.request.post(about, headers=copied).status == 401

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
    monkeypatch.setattr("memoradb.server.authority.PAUSE_SECONDS", 3_600)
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
    page.get_by_text("Use a token instead").click()
    submit(page, {"Token": token})
    expect(page.get_by_role("button", name="Sign out")).to_have_attribute("title", "Signed in as laptop")


def test_the_form_chooses_among_several_databases_and_repeats_input_as_text(tmp_path) -> None:
    with several(tmp_path, "shop") as served:
        forms = (b"", b"database=%22%3E%3Cimg%3E\xff", b"database=shop")
        unnamed, unknown, named = (served.request("POST", "/window/sign-in", form) for form in forms)
        add_user(served.database, "bo", "reader", change="")
        fields = {"database": "shop", "user": "bo", "password": PASSWORD, "new_password": "one of his own"}
        changed = served.request("POST", "/window/sign-in", urlencode(fields).encode())
    assert b"several databases" in unnamed.body
    assert unknown.status >= 400 and b"&lt;img&gt;" in unknown.body and b"<img>" not in unknown.body
    assert all(answer.headers["Location"].startswith("/db/shop/window/") for answer in (named, changed))


def test_sessions_expire_and_a_user_displaces_only_their_own() -> None:
    clock, ada, bo = ManualClock(), Identity("ada", "ada:"), Identity("bo", "bo:")
    sessions = BrowserSessions(clock)
    ticket = sessions.begin(ada)
    others = [sessions.begin(bo) for _ in range(PER_USER_MAX + 1)]
    assert list(map(sessions.find, [ticket, *others[:2]])) == [ada, None, bo]
    clock.advance(LIFETIME_NS)
    assert sessions.find(ticket) is None
