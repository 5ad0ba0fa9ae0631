"""Measures the window in Chromium, on a store of generated memories and the sample.

    python -m bench window [--memories 100000] [--stores DIRECTORY] [--only browser|others]

The browser walks through all views. Ten imitated windows then repeat its requests beside two other clients: each clicks
every few seconds and refreshes when the feed tells it to. An assistant stores a memory every second, also in the quiet
rounds. Only a run at the default size writes ``bench/results/window.json``.
"""

from __future__ import annotations

import argparse
import json
import multiprocessing
import random
import statistics
import tempfile
import time
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor, wait
from contextlib import closing
from http.client import HTTPConnection
from itertools import product
from pathlib import Path
from typing import Any, Final, NamedTuple
from urllib.parse import urlsplit

from playwright.sync_api import Browser, Page, Request

from bench.report import ROUNDS, Row, publish
from bench.retrieval.data import questions
from bench.retrieval.stores import Stores, copied
from bench.served.run import HOST, Server, body_of, repeating
from memoradb.server.access.owner_token import ensure_token
from tests.window.browser import chromium, settle, violations
from ui import build

MEMORIES: Final = 100_000
WINDOWS: Final = 10
CLICK_SECONDS: Final = 3
ROUND_SECONDS: Final = 6
TARGETS_MS: Final = {"click": 150, "change": 1_000}

VIEWS: Final = ("facts", "timeline", "concepts", "review", "stale", "activity", "log", "insight", "console", "memories")
"""In an order in which each has a link on the page before: a tab comes after its place."""
CLICKS: Final = {
    **{view: f"nav a[href='#/{view}']" for view in VIEWS},
    "next page": "main [aria-label='Next page']",
    "one memory": "main a[href^='#/memories/']",
}

PAINTED: Final = """async selector => {
    do await new Promise(painted => requestAnimationFrame(() => setTimeout(painted)));
    while (!document.querySelector('main[aria-busy=false] ' + selector));
    return performance.now();
}"""
CLICK: Final = f"""async target => {{
    const started = performance.now();
    target.click();
    await new Promise(handled => setTimeout(handled));
    return await ({PAINTED})('*') - started;
}}"""
LOADED: Final = "performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0)"

Requests = list[tuple[str, bytes | None]]


class Step(NamedTuple):
    """What the window sent after a click, and then after another client's change and question."""

    click: Requests
    change: Requests
    question: Requests


def store(server: Server) -> str:
    """Store a new memory as an assistant would, and return its text."""
    text = f"Parcel {time.time_ns()} has arrived"
    assert server.ask(body_of("CALL memory.store($text)", {"text": text}))[1] == "ok"
    return text


def timed_click(page: Page, selector: str) -> float:
    """Pause as a quick person would, click, and return the milliseconds until all answers are painted."""
    page.wait_for_timeout(300)
    return page.locator(selector).first.evaluate(CLICK)


def in_browser(browser: Browser, server: Server, link: str) -> list[Row]:
    """Measure what a person sees. Each round begins with an empty browser cache."""
    first, sizes, seen, again, found = [], [], [], [], []
    clicks: dict[str, list[float]] = {name: [] for name in CLICKS}
    for number in range(ROUNDS):
        with browser.new_page() as page:
            page.goto(link, wait_until="commit")
            first.append(page.evaluate(PAINTED, "a[href^='#/memories/']"))
            sizes.append(page.evaluate(LOADED) / 1e3)
            started = time.perf_counter()
            page.wait_for_function("text => document.body.textContent.includes(text)", arg=store(server))
            seen.append(1e3 * (time.perf_counter() - started))
            for name, selector in CLICKS.items():
                clicks[name].append(timed_click(page, selector))
                found += violations(page) if number == 0 else []
            again += [timed_click(page, selector) for selector in CLICKS.values()]
    print(*found, sep="\n")
    medians = {name: statistics.median(times) for name, times in clicks.items()}
    return [
        Row("first view", statistics.median(first), 1_000, "target", "ms"),
        Row("first view of a server just started", first[0], 1_000, "target", "ms"),
        Row("later click, median", statistics.median(again), 150, "target", "ms"),
        Row("first click, median", statistics.median(medians.values()), 150, "target", "ms"),
        *(Row(f"first click: {name}", median, 150, "target", "ms") for name, median in medians.items()),
        Row("loaded at first", max(sizes), 300, "target", "KB"),
        Row("a change is seen, slowest", max(seen), 1_000, "target", "ms"),
        Row("accessibility, light and dark", len(found), 0, "target", "violations"),
    ]


def record(page: Page, server: Server, recall: bytes) -> list[Step]:
    """Walk through the views and note their requests."""
    sent: list[Request] = []
    page.on("request", lambda request: sent.append(request))

    def requests_after(action: Any, *arguments: Any) -> Requests:
        sent.clear()
        action(*arguments)
        page.wait_for_timeout(700)
        settle(page)
        return [(one.url.partition("/api/")[2], one.post_data_buffer) for one in sent if one.method == "POST"]

    return [
        Step(requests_after(page.click, selector), requests_after(store, server), requests_after(server.ask, recall))
        for selector in CLICKS.values()
    ]


def replay(address: str, cookie: str, steps: list[Step], seed: int) -> dict[str, list[float]]:
    """Imitate the windows for one round, each as a browser of its own. Return the seconds that they waited."""
    waits: dict[str, list[float]] = {kind: [] for kind in Step._fields}
    end, url = time.monotonic() + ROUND_SECONDS, urlsplit(address)
    shown = [number % len(steps) for number in range(seed, seed + WINDOWS)]

    def send(connection: HTTPConnection, path: str, body: bytes | None = None) -> bytes:
        connection.request("POST" if body else "GET", f"{url.path}api/{path}", body, {"Cookie": cookie})
        response = connection.getresponse()
        assert response.status == 200, response.read()
        return response.read()

    def repeat(connection: HTTPConnection, window: int, kind: str) -> None:
        started = time.perf_counter()
        for request in getattr(steps[shown[window]], kind):
            send(connection, *request)
        waits[kind].append(time.perf_counter() - started)

    def click(window: int) -> None:
        time.sleep(random.Random(seed * WINDOWS + window).uniform(0, CLICK_SECONDS))
        with closing(HTTPConnection(url.netloc)) as connection:
            while time.monotonic() < end:
                shown[window] = (shown[window] + 1) % len(steps)
                repeat(connection, window, "click")
                time.sleep(max(0, min(CLICK_SECONDS, end - time.monotonic())))

    def follow(window: int) -> None:
        mark = ""
        with closing(HTTPConnection(url.netloc)) as connection:
            while time.monotonic() < end:
                before, mark = mark, json.loads(send(connection, f"feed?after={mark}"))
                repeat(connection, window, "question" if before.split("-")[0] == mark.split("-")[0] else "change")

    with ThreadPoolExecutor(2 * WINDOWS) as pool:
        for running in [pool.submit(work, window) for work in (click, follow) for window in range(WINDOWS)]:
            running.result()
    return waits


def others(browser: Browser, server: Server, twin: Server, link: str, memories: int) -> list[Row]:
    """Measure other clients' 99th percentile beside the windows, alternating with a server without any.

    As a control, the windows also use ``twin``, a server that shares only the machine with those clients.
    """
    clients = {
        "point read": body_of("MATCH (m:Module {name: 'json'}) RETURN m.name"),
        "recall": body_of("CALL memory.recall($text)", {"text": questions(1, memories)[0]}),
    }
    with browser.new_page() as page:
        page.goto(link)
        page.wait_for_timeout(1_000)  # so that the first view's requests do not count as the first click's
        steps = record(page, server, clients["recall"])
        path = urlsplit(page.url).path
        cookie = "; ".join("{name}={value}".format(**one) for one in page.context.cookies(page.url))
    visits = {"quiet": None, "ten windows": server, "ten windows of another server": twin}
    waits: dict[tuple[str, str], list[float]] = {(visit, who): [] for visit in visits for who in clients}
    own: dict[str, list[float]] = {kind: [] for kind in TARGETS_MS}
    with ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as pool:
        for visited in (server, twin):  # starts the process, and loads what the views need
            pool.submit(replay, f"http://{HOST}:{visited.port}{path}", cookie, steps, 0).result()
        for number, (visit, visited) in product(range(ROUNDS), visits.items()):
            if visited:
                windows = pool.submit(replay, f"http://{HOST}:{visited.port}{path}", cookie, steps, 2 * number + 1)
            else:
                windows = pool.submit(time.sleep, ROUND_SECONDS)
            with repeating(server, list(clients.values())) as answers:
                while not wait([windows], 1).done:
                    store(server)
                    store(twin)
            if (waited := windows.result()) and visited is server:
                own = {kind: found + waited[kind] for kind, found in own.items()}
            for who, found in zip(clients, answers, strict=True):
                assert {outcome for _, outcome in found} == {"ok"}
                waits[visit, who] += [seconds for seconds, _ in found]
    p99 = {key: 1e3 * sorted(found)[len(found) * 99 // 100] for key, found in waits.items()}
    return [
        *(
            Row(f"p99 beside {visit}, {who}", p99[visit, who], p99["quiet", who], "quiet", "ms")
            for visit, who in p99
            if visits[visit]
        ),
        *(
            Row(
                f"those windows' median wait, {kind}",
                1e3 * statistics.median(own[kind]),
                TARGETS_MS[kind],
                "target",
                "ms",
            )
            for kind in own
        ),
    ]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--memories", type=int, default=MEMORIES)
    parser.add_argument("--stores", help="a directory in which to keep the filled store")
    parser.add_argument("--only", choices=("browser", "others"))
    arguments = parser.parse_args()
    build.install()
    build.build()
    with tempfile.TemporaryDirectory() as folder:
        stores = Stores(Path(arguments.stores or folder))
        with copied(stores.with_sample(arguments.memories)) as data:
            key, rows = ensure_token(str(data)), []
            with closing(Server(data)) as server, chromium() as browser:
                link = f"http://{HOST}:{server.port}/?token={key}"
                if arguments.only != "others":
                    rows += in_browser(browser, server, link)
                if arguments.only != "browser":
                    with closing(Server(data)) as twin:
                        rows += others(browser, server, twin, link, arguments.memories)
    title = f"The window on {arguments.memories:,} memories and the sample"
    publish("window", title, rows, write=arguments.memories == MEMORIES, partial=bool(arguments.only))
