"""Fixtures for the window: fill ``db``, get a page from ``window("memories?q=ferry")``, and call ``axe(page)``."""

import fcntl
import os
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser, BrowserContext, Page, expect

import memoradb
from tests.window.browser import CHROMIUM, chromium, served, violations, watch
from ui import build

expect.set_options(timeout=60_000)  # only a failure waits so long


@pytest.fixture(scope="session")
def built() -> None:
    with open(build.__file__) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # against the other workers
        build.install()
        build.build()


@pytest.fixture(scope="module")
def browser(built: None) -> Iterator[Browser]:
    """One for each file: Playwright occupies this thread's event loop, which other files need."""
    if CHROMIUM is None:
        (pytest.fail if os.environ.get("CI") else pytest.skip)("needs Chromium; on Debian: apt install chromium")
    with chromium() as found:
        yield found


@pytest.fixture
def db(tmp_path: Path) -> Iterator[memoradb.Database]:
    with memoradb.open(tmp_path / "store", durability="relaxed") as database:
        yield database


@pytest.fixture
def link(db: memoradb.Database) -> Iterator[str]:
    """The link to the window of a server on ``db``."""
    with served(db) as found:
        yield found


@pytest.fixture
def context(browser: Browser) -> Iterator[BrowserContext]:
    """A fresh profile. The test fails if one of its pages reports an error."""
    errors: list[str] = []
    with browser.new_context(viewport={"width": 1280, "height": 800}, timezone_id="UTC") as found:
        found.on("page", lambda page: watch(page, errors))
        yield found
    assert errors == []


@pytest.fixture
def window(link: str, context: BrowserContext) -> Callable[..., Page]:
    """Opens an address in a new tab."""

    def open_tab(address: str = "") -> Page:
        page = context.new_page()
        page.goto(f"{link}#/{address}")
        return page

    return open_tab


@pytest.fixture
def axe() -> Callable[[Page], None]:
    """Asserts that a page is accessible, light and dark."""

    def check(page: Page) -> None:
        assert violations(page) == []

    return check
