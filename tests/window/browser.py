"""Drive the window in the Chromium on PATH."""

import re
import shutil
from collections.abc import Iterator
from contextlib import contextmanager

from playwright.sync_api import Browser, ConsoleMessage, Page, sync_playwright

import memoradb
from memoradb.server.access.owner_token import ensure_token
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.ports import free_port
from ui.build import UI

CHROMIUM = next(filter(None, map(shutil.which, ("chromium", "chromium-browser", "google-chrome"))), None)

_VIOLATIONS = """async options => (await axe.run({resultTypes: ['violations'], ...options})).violations
    .flatMap(rule => rule.nodes.map(node => `${rule.id}: ${node.html} ${node.failureSummary}`))"""


@contextmanager
def chromium() -> Iterator[Browser]:
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=CHROMIUM, args=["--disable-gpu"])


@contextmanager
def served(db: memoradb.Database) -> Iterator[str]:
    """Serve a database, and yield the link to its window."""
    config = ServerConfig(http_port=free_port(), wire_port=0, mcp_port=0, grace_seconds=0)
    with running(db, config):
        yield f"http://127.0.0.1:{config.http_port}/?token={ensure_token(db.storage.path)}"


def watch(page: Page, errors: list[str]) -> None:
    """Collect exceptions, console errors and policy violations. Failed API requests are the page's to handle."""

    def note(message: ConsoleMessage) -> None:
        if message.type == "error" and not re.search("/api/|/sign-in$", message.location["url"]):
            errors.append(message.text)

    page.on("console", note)
    page.on("pageerror", lambda error: errors.append(error.stack or error.message))


def settle(page: Page) -> None:
    """Wait until a view is shown and its requests are answered."""
    page.locator("main[aria-busy=false] > *").first.wait_for(state="attached")


def more(page: Page, action: str, menu: str = "More actions") -> None:
    """Choose an action from a menu of rare ones."""
    page.get_by_role("button", name=menu).click()
    page.get_by_role("group", name=menu).get_by_role("button", name=action).click()


def upload(page: Page, name: str, text: str, button: str) -> None:
    """Give the open import dialog a file, and press one of its buttons."""
    page.get_by_label("File", exact=True).set_input_files({"name": name, "mimeType": "", "buffer": text.encode()})
    page.get_by_role("dialog").get_by_role("button", name=button).click()


def violations(page: Page) -> list[str]:
    """Return what axe finds, dark and light. Only colours differ, so the other rules run once."""
    if not page.evaluate("'axe' in window"):
        page.evaluate((UI / "node_modules/axe-core/axe.min.js").read_text("utf-8") + ";0")
    page.emulate_media(color_scheme="dark")
    dark = page.evaluate(_VIOLATIONS, {"runOnly": ["color-contrast", "link-in-text-block"]})
    page.emulate_media(color_scheme="light")
    return dark + page.evaluate(_VIOLATIONS, {})
