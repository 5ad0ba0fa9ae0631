"""Operate the console and its drawing."""

from collections.abc import Callable

import pytest
from playwright.sync_api import Locator, Page

FRAMES_MAX = 1_000


def button(page: Page, name: str) -> Locator:
    return page.get_by_role("button", name=name, exact=True)


def editor(page: Page) -> Locator:
    return page.get_by_role("textbox", name="Query")


def run(page: Page, text: str) -> None:
    editor(page).fill(text)
    page.keyboard.press("Control+Enter")


def until(page: Page, condition: Callable[[], bool]) -> None:
    """Let the page render until a condition holds."""
    for _ in range(FRAMES_MAX):
        if condition():
            return
        page.evaluate("new Promise(requestAnimationFrame)")
    pytest.fail("The page did not change as expected.")


def centre(node: Locator) -> tuple[float, float]:
    """Return where a node of a drawing is on the screen."""
    return tuple(node.evaluate("node => [node.getScreenCTM().e, node.getScreenCTM().f]"))


def drag(page: Page, node: Locator, right: float, down: float) -> None:
    x, y = centre(node)
    page.mouse.move(x, y)
    page.mouse.down()
    page.mouse.move(x + right, y + down)
    page.mouse.up()
