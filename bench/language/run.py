"""Measures the time from query text to plan for repeated texts, changed literals and new statements.

    make bench-language

The figures are medians over two built-in statements and the queries of the openCypher kit, if present (see
``tests/external.py``). The reference is a fixed Python loop. The budgets are 1 us for a repeated text, 50 us for a
changed literal in 120 characters, 1 ms to parse and 5 ms to plan a new nine-line statement, and 0.1 s to load the
parser's tables. Planning and running the nine lines on a small stored graph may take 40 ms of processor time as the
first statement of a process, and 8 ms later.
"""

from __future__ import annotations

import itertools
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable

import memoradb
from bench.report import Row, alternate, calibration, median_us, publish
from memoradb.core.errors import MemoraDBError
from memoradb.memql.syntax.fingerprint import fingerprint
from memoradb.memql.syntax.parser import parse
from memoradb.memql.syntax.retag import retag
from memoradb.memql.syntax.tokens import tokenize
from tests.external import OPENCYPHER_KIT
from tests.kit.kit_queries import kit_queries

SHORT = (
    "MATCH (p:Person {name: 'Ada Lovelace'})-[:KNOWS]->(f:Person) "
    "WHERE f.age > 30 AND f.city = 'London' RETURN f.name, f.age"
)
"""A statement of 120 characters with three literals."""

NINE_LINES = """MATCH (person:Person {id: $id})-[:KNOWS]->(friend:Person)
WHERE friend.age > 30 AND NOT friend.name STARTS WITH 'X'
OPTIONAL MATCH (friend)-[work:WORKS_AT]->(company:Company)
WITH person, friend, collect(company.name) AS companies, count(work) AS jobs
WHERE jobs > 0 OR size(companies) = 0
UNWIND companies AS company
WITH friend, company, CASE WHEN friend.age > 60 THEN 'old' ELSE 'young' END AS band
RETURN friend.name AS name, company, band, count(*) AS number
ORDER BY number DESC, name LIMIT 10"""

FRESH = """
import sys, time
started = time.perf_counter()
import memoradb
imported = time.perf_counter()
assert "lark" not in sys.modules and "numpy" not in sys.modules
from memoradb.memql.syntax.parser import parse
loaded = time.perf_counter()
parse("RETURN 1")
print(imported - started, time.perf_counter() - loaded)
"""

SMALL_GRAPH = (
    "UNWIND range(0, 199) AS i "
    "CREATE (:Person {id: i, name: 'n' + i, age: 20 + i % 60})-[:WORKS_AT]->(:Company {name: 'c' + i % 9})",
    "MATCH (a:Person), (b:Person) WHERE (a.id + b.id) % 20 = 0 CREATE (a)-[:KNOWS]->(b)",
)

NEW_TEXTS = """
import sys, time, memoradb
with memoradb.open(sys.argv[1]) as database:
    for number in range(12):
        started = time.thread_time()
        assert database.execute(sys.argv[2].replace("band", f"band{number}"), {"id": 1}).rows
        print(time.thread_time() - started)
"""


def new_texts() -> tuple[float, float]:
    """Return the processor microseconds to run the nine lines first in a process, and later with a new text."""
    with tempfile.TemporaryDirectory() as folder:
        with memoradb.open(folder) as database:
            for statement in SMALL_GRAPH:
                database.execute(statement)
        out = subprocess.check_output([sys.executable, "-c", NEW_TEXTS, folder, NINE_LINES], text=True)
    first, *later = map(float, out.split())
    return first * 1e6, statistics.median(later) * 1e6


def each(work: Callable[[str], object], texts: Iterable[str]) -> float:
    """Call ``work`` once per text and return the median time in microseconds."""
    times = []
    for text in texts:
        started = time.perf_counter_ns()
        work(text)
        times.append(time.perf_counter_ns() - started)
    return statistics.median(times) / 1e3


def in_a_fresh_process() -> tuple[float, float]:
    """Return the microseconds for ``import memoradb`` and for the first parse in a new process."""
    out = subprocess.run([sys.executable, "-c", FRESH], capture_output=True, text=True, check=True).stdout
    imported, parsed = map(float, out.split())
    return imported * 1e6, parsed * 1e6


def plannable(engine: object, view: object) -> list[str]:
    """Return the kit's queries that compile."""
    found = []
    for query in kit_queries():
        try:
            engine.prepare(query.text, view)
        except MemoraDBError:
            continue
        found.append(query.text)
    return found


def main() -> None:
    database = memoradb.open(None)
    database.execute("CREATE (:Person {id: 1, name: 'Ada', age: 36, city: 'London'})-[:KNOWS]->(:Person)")
    engine, view = database.query_engine, database.storage.snapshot()
    texts = plannable(engine, view)
    if not texts:
        print(f"Measuring only the two built-in statements; {OPENCYPHER_KIT.instructions}")
        texts = [SHORT, NINE_LINES]
    numbers = itertools.count(1_000)

    def seen_before(text: str) -> Callable[[], object]:
        engine.prepare(text, view)
        return lambda: engine.prepare(text, view)

    def another_literal() -> object:
        return engine.prepare(SHORT.replace("30", str(next(numbers))), view)

    def other_text(text: str) -> object:
        # Trailing whitespace and a comment change the text but not its fingerprint, like a different literal.
        return engine.prepare(f"{text}{' ' * (next(numbers) % 700)} // {next(numbers)}", view)

    def new(text: str) -> object:
        engine.forget_plans()
        return engine.prepare(text, view)

    def warmed(work: Callable[[str], object]) -> Callable[[], float]:
        """Time ``work`` right after planning each text, since the cache cannot hold all of the kit's plans."""

        def measure() -> float:
            times = []
            for text in texts[::3]:
                engine.prepare(text, view)
                times.append(each(work, [text]))
            return statistics.median(times)

        return measure

    works: dict[str, Callable[[], float]] = {
        "calibration": lambda: median_us(calibration, 200),
        "same": lambda: median_us(seen_before(SHORT), 20_000),
        "literal": lambda: median_us(another_literal, 1_000),
        "parse nine": lambda: median_us(lambda: parse(NINE_LINES), 200),
        "plan nine": lambda: median_us(lambda: new(NINE_LINES), 50),
        "run first": lambda: new_texts()[0],
        "run later": lambda: new_texts()[1],
        "kit same": warmed(lambda text: engine.prepare(text, view)),
        "kit other": warmed(other_text),
        "kit fingerprint": lambda: each(fingerprint, texts),
        "kit tokens": lambda: each(lambda text: retag(tokenize(text)), texts),
        "kit parse": lambda: each(parse, texts),
        "kit plan": lambda: each(new, texts[::7]),
        "import": lambda: in_a_fresh_process()[0],
        "tables": lambda: in_a_fresh_process()[1],
    }
    engine.prepare(SHORT, view)
    found = alternate(works)
    reference = found["calibration"]
    budgets = {"same": 1.0, "literal": 50.0, "parse nine": 1_000.0, "plan nine": 5_000.0, "tables": 100_000.0}
    budgets |= {"run first": 40_000.0, "run later": 8_000.0}
    titles = {
        "same": "the same text to its plan",
        "literal": f"another literal, {len(SHORT)} characters",
        "parse nine": f"a new statement of nine lines, {len(NINE_LINES)} characters, parsed",
        "plan nine": "the same to its plan",
        "run first": "the same run on a small graph, processor time: first of a process",
        "run later": "the same run on a small graph, processor time: a later new text",
        "kit same": f"kit, every third of {len(texts):,} queries: seen before",
        "kit other": "kit, the same: another text of the same fingerprint",
        "kit fingerprint": "kit: fingerprint alone",
        "kit tokens": "kit: tokens, retagged",
        "kit parse": "kit: parsed",
        "kit plan": "kit: to its plan, every seventh",
        "import": "import memoradb, a fresh process",
        "tables": "first parse, a fresh process: its tables loaded",
    }
    rows = [Row(title, found[name], reference, "calibration loop") for name, title in titles.items()]
    publish("language", "From text to plan: medians of five alternating rounds", rows, {"budgets_us": budgets})
    for name, budget in budgets.items():
        verdict = "within" if found[name] <= budget else "ABOVE"
        print(f"{titles[name]}: {found[name]:,.1f} us, {verdict} its budget of {budget:,.0f} us")
    database.close()
