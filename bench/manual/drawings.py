"""Times the views of the web UI that draw a graph, in Chromium without a GPU."""

from __future__ import annotations

import random
import statistics
import tempfile
import time
from collections import defaultdict
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path

from playwright.sync_api import Browser, Page

import memoradb
from bench.report import ROUNDS
from bench.retrieval.stores import copied
from bench.window.run import PAINTED
from bench.years.stores import build, turns
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from tests.ports import free_port
from tests.window.browser import chromium, settle
from tests.window.console import centre, editor
from ui.build import build as build_ui

from .pages import Table

NODES, RELATIONSHIPS, MESSAGES = 1_000, 3_000, 150_000

Times = dict[str, list[float]]
"""The milliseconds of each round, by action."""


def _fill(database: memoradb.Database) -> None:
    """Create a graph with hubs, as real graphs have."""
    chance = random.Random(1)
    pairs = [[number % NODES, int(NODES * chance.random() ** 3)] for number in range(RELATIONSHIPS)]
    database.execute(
        "UNWIND range(1, $nodes) AS i CREATE (n:Person {name: 'Person ' + i}) WITH collect(n) AS nodes "
        "UNWIND $pairs AS pair WITH nodes[pair[0]] AS a, nodes[pair[1]] AS b CREATE (a)-[:KNOWS {since: 2020}]->(b)",
        {"nodes": NODES, "pairs": pairs},
    )


def _pages(browser: Browser, database: memoradb.Database, view: str) -> Generator[Page]:
    """Yield a view of a database for each round, in a new profile."""
    config = ServerConfig(http_port=free_port(), wire_port=0, mcp_port=0, grace_seconds=0)
    with running(database, config):
        for _ in range(ROUNDS):
            with browser.new_context(viewport={"width": 1366, "height": 768}) as context:
                page = context.new_page()
                page.goto(f"http://127.0.0.1:{config.http_port}/#/{view}")
                settle(page)
                yield page


@contextmanager
def _timed(times: list[float], page: Page, awaited: str) -> Generator[None]:
    """Time an action, until an element that matches the selector ``awaited`` is painted."""
    began = time.perf_counter()
    yield
    page.evaluate(PAINTED, awaited)
    times.append(1e3 * (time.perf_counter() - began))


def _explore(page: Page, times: Times) -> None:
    editor(page).fill("MATCH p = ()-->() RETURN p")
    action = f"run a query, and draw {NODES:,} nodes with {RELATIONSHIPS:,} relationships"
    with _timed(times[action], page, f".edges path:nth-child({RELATIONSHIPS})"):
        page.keyboard.press("Control+Enter")
    assert page.locator(".node").count() == NODES
    node = page.locator(".node").last
    x, y = centre(node)
    page.mouse.move(x, y)
    page.mouse.down()
    with _timed(times["drag one of them a step"], page, ".node"):
        page.mouse.move(x + 20, y)
    page.mouse.up()
    assert centre(node) != (x, y)
    with _timed(times["zoom a step"], page, ".zoomed"):
        page.mouse.wheel(0, -100)
    with _timed(times["show a node's properties"], page, ".panel dd"):
        page.mouse.click(x + 20, y)


def table(beam_clone: str, kept: str) -> Table:
    """Measure a large drawing in the console, and Topics on a large store."""
    build_ui()
    times: Times = defaultdict(list)
    with tempfile.TemporaryDirectory() as folder, chromium() as browser:
        with memoradb.open() as database:
            _fill(database)
            for page in _pages(browser, database, "console"):
                _explore(page, times)
        store = build(Path(kept or folder), [MESSAGES], turns(beam_clone))[MESSAGES]
        with copied(store) as copy, memoradb.open(copy) as database:
            for page in _pages(browser, database, "memories"):
                action = f"open Topics on {MESSAGES:,} messages, with the first topic's memories"
                with _timed(times[action], page, "[aria-label='The chosen topic'] li:is(main:has(.node) *)"):
                    page.evaluate("location.hash = '#/concepts'")
    rows = [[action, first, statistics.median(later)] for action, (first, *later) in times.items()]
    return [["", "First time, ms", "Later, ms"], *rows]
