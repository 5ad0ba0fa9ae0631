"""The usual spellings of joins in time give the rows and errors of nested loops, with linear work."""

import random
from datetime import UTC, date, datetime, time, timedelta
from zoneinfo import ZoneInfo

import pytest

import memoradb
from memoradb.core.errors import MemQLError
from memoradb.fuzz.thresholds import tiny, under
from memoradb.memql.exec.runtime.context import Context
from memoradb.memql.session import Options
from tests import campaigns

SIZE = 400
ER = "MATCH (e:E), (r:R) WHERE "
BEFORE = "r.lo <= e.t"
SORTED = f"{BEFORE} WITH e, r ORDER BY r.lo DESC WITH e,"
HOP = f"(s)-[:PRICE]->(r) WHERE {BEFORE}"
SMALL_TABLES = ["memql.optimize.patterns.ranges.PAIRS_MIN", *under("memql.exec.ranges.expansion_join.")]


def outcome(db, query, disabled=(), parameters=None, **options):
    """Return the rows, or None for an error. Which pair fails first depends on the join order."""
    try:
        rows = db.execute(query, parameters, options=Options(disabled_rules=disabled, **options)).rows
    except MemQLError:
        return None
    return [repr(row).replace("-0.0", "0.0") for row in rows]  # `max` may return either


def uses(db, query, switch):
    return switch in db.query_engine.prepare(query, db.snapshot(), ("",)).plan.rules


@pytest.fixture(scope="module", params=["no index", "index"])
def db(request):
    with memoradb.open() as db:
        db.execute("CREATE (:S {k: 0}), (:S {k: 1})")
        db.execute(
            """UNWIND range(0, $size - 1) AS i MATCH (s:S {k: i % 2}) WITH *, i * 7919 % ($size * 10) AS t
            CREATE (s)-[:HAS]->(:E {id: i, t: t, k: s.k, day: date('2020-01-01') + duration({days: t})})
            CREATE (s)-[:PRICE]->(:R {id: i, lo: i * 10, hi: CASE WHEN i < $size - 2 THEN i * 10 + 10 END, k: s.k,
                                      odd: CASE i % 2 WHEN 1 THEN i END,
                                      day: date('2020-01-01') + duration({days: i * 10})})""",
            {"size": SIZE},
        )
        if request.param == "index":
            db.execute("CREATE INDEX FOR (r:R) ON (r.lo)")
        yield db


@pytest.mark.parametrize(
    ("switch", "query"),
    [
        ("derived_bounds", f"{ER}{BEFORE} AND (r.hi IS NULL OR e.t < r.hi) RETURN e.id, r.id"),
        ("derived_bounds", f"MATCH (r:R) RETURN COUNT {{ (e:E) WHERE {BEFORE} AND (e.t < r.hi OR r.hi IS NULL) }}"),
        ("derived_bounds", f"{ER}abs(r.lo - e.t) < 15 RETURN e.id, r.id"),
        ("derived_bounds", f"{ER}r.k = e.k AND 0 <= e.t - r.lo < 15 RETURN e.id, r.id"),
        ("derived_bounds", f"{ER}e.t - r.lo < 15 AND {BEFORE} RETURN e.id, r.id"),
        ("derived_bounds", f"{ER}abs(duration.inDays(r.day, e.day).days) < 15 RETURN e.id, r.id"),
        ("derived_bounds", "MATCH (e:E) UNWIND range(0, 3999, 10) AS t WITH * WHERE 0 <= e.t - t < 9 RETURN e.id, t"),
        ("nearest_collect", f"{ER}{SORTED} collect(r)[0] AS r RETURN e.id, r.id"),
        ("nearest_collect", f"{ER}{SORTED} head(collect(r.odd)) AS odd RETURN e.id, odd"),
        ("nearest_collect", f"{ER}{SORTED} collect(r.id) AS ids WITH e, ids AS rs RETURN e.id, rs[..2], rs[2]"),
        ("nearest_by_denial", f"{ER}{BEFORE} AND NOT EXISTS {{ (q:R) WHERE r.lo < q.lo <= e.t }} RETURN e.id, r.id"),
        (
            "nearest_by_denial",
            f"{ER}r.k = e.k AND {BEFORE} AND NOT EXISTS {{ (q:R {{k: r.k}}) WHERE r.lo < q.lo <= e.t }} RETURN r.id",
        ),
        ("nearest_expansion", f"MATCH (s:S)-[:HAS]->(e) CALL (*) {{ MATCH {HOP} RETURN max(r.lo) AS lo }} RETURN lo"),
        ("nearest_expansion", f"MATCH (e)<-[:HAS]-(s:S)-[:PRICE]->(r) WHERE {SORTED} collect(r.id)[0] AS r RETURN r"),
        ("nearest_expansion", f"MATCH (s:S)-[:HAS]->(e) MATCH {HOP} RETURN r.id, min(e.t)"),
    ],
)
def test_a_usual_spelling_takes_linear_work(db, switch, query, monkeypatch):
    expected = outcome(db, query, (switch,))
    counts, batches = [], Context.batches

    def counted(context, operator, frame):
        for batch in batches(context, operator, frame):
            counts.append(batch.length)
            yield batch

    monkeypatch.setattr(Context, "batches", counted)
    assert expected and sorted(outcome(db, query)) == sorted(expected)
    assert sum(counts) < 50 * SIZE


@pytest.mark.parametrize(
    "rest",
    [
        "RETURN e.id, rs",
        "RETURN e.id, rs[-1]",
        "RETURN e.id, rs[1..]",
        "RETURN e.id, rs[..e.k + 2]",
        "RETURN e.id, rs[0], COUNT { UNWIND rs AS x RETURN x }",
        "RETURN e.id, rs[0], COLLECT { RETURN rs }",
        "WITH DISTINCT rs RETURN rs[0]",
        "CALL (rs) { RETURN rs AS x UNION ALL RETURN [] AS x } RETURN size(x)",
    ],
)
def test_a_list_that_is_read_beyond_a_known_start_is_collected_whole(db, rest):
    assert not uses(db, f"{ER}{SORTED} collect(r.id) AS rs {rest}", "nearest_collect")


def test_a_parameter_decides_in_each_run_how_many_items_are_collected(db):
    query = f"{ER}{SORTED} collect(r.id)[..$k] AS ids RETURN sum(size(ids))"
    for k in (1, 3, -1, None, 2):
        assert outcome(db, query, (), {"k": k}) == outcome(db, query, ("nearest_collect",), {"k": k})


@pytest.mark.parametrize("memory", [40_000, 100_000])
def test_an_expansion_whose_table_does_not_fit_gives_the_same_rows(db, memory):
    query = f"MATCH (s:S)-[:HAS]->(e) CALL (*) {{ MATCH {HOP} RETURN max(r.lo) AS lo }} RETURN sum(lo)"
    with tiny(SMALL_TABLES):
        assert outcome(db, query, batch_rows=64, memory_bytes_max=memory) == outcome(db, query, ("range_join",))


# --- values of any kind

ZONES = [UTC, *map(ZoneInfo, ("Europe/Berlin", "Pacific/Apia", "Pacific/Kiritimati", "Etc/GMT+12"))]
DAYS = [date(2011, 12, 29) + timedelta(days) for days in (0, 1, 2, 3, 31, 33, 61, 62, 63, 87, 88, 365, 366, 367, 3653)]
CLOCKS = [time(0), time(0, 0, 0, 999_999), time(0, 0, 1, 1), time(0, 1), time(1, 30), time(23, 59, 59, 999_999)]
LOCAL = [datetime.combine(day, clock) for day in DAYS for clock in CLOCKS]
AROUND_A_LONG_DAY = [
    (datetime(2021, 10, 30, tzinfo=UTC) + timedelta(minutes=30 * step)).astimezone(ZONES[1]) for step in range(120)
]
NUMBERS = {
    "integers": [-3, -1, 0, 1, 2, 3, 5],
    "large integers": [sign * (base + step) for sign in (1, -1) for base in (2**53, 2**61) for step in range(4)],
    "overflowing": [0, 1, -1, 2**62, -(2**62), 2**63 - 1, -(2**63)],
    "floats": [-0.0, 0.1, 0.2, 0.3, 0.1 + 0.2, 1e-20, 1.0, 2.0**53, 1e308, -1e308, *map(float, ("nan", "inf", "-inf"))],
}
TIMES = {
    "dates": DAYS,
    "local datetimes": LOCAL,
    "datetimes": [moment.replace(tzinfo=UTC).astimezone(zone) for moment in LOCAL for zone in ZONES],
    "times": CLOCKS,
}
VALUES = {**NUMBERS, **TIMES, "others": ["", "a", "b", True, [], [1], ["a"], [1, 2], [1, 3], timedelta(1)]}
AMOUNTS = ("0", "1", "-1", "2", "3", "12", "0.1", "0.2", "1e308", "0.0 / 0", "null", "'a'", "e.k", "2 / e.k")
UNITS = {
    "inSeconds": ("milliseconds", "seconds", "minutes", "hours"),
    "inDays": ("days", "weeks"),
    "inMonths": ("months", "quarters", "years"),
    "between": ("months", "years", "days"),
}
OPERATORS = ("<", "<=", ">", ">=")
FORMS = (
    "OPTIONAL MATCH (r:R) WHERE {} RETURN e.id, r.id",
    "RETURN e.id, COUNT {{ (r:R) WHERE {} }}",
    "MATCH (r:R) WHERE {} RETURN e.id, r.id ORDER BY e.id, r.id",
)


def random_graph(rng, kind):
    """Open a graph whose values are of one kind, or sometimes of two."""
    kinds = [kind, rng.choice(list(VALUES))] if rng.random() < 0.25 else [kind]
    pools = [[None, *rng.choices(VALUES[name], k=12)] for name in kinds]
    db = memoradb.open()
    db.execute("CREATE (:S {k: 0}), (:S {k: 1})")
    for label, count in (("E", 14), ("R", 30)):
        pool = [value for pool in rng.sample(pools, rng.randint(1, len(pools))) for value in pool]
        rows = [
            {"id": id, "k": rng.randrange(2), "lo": rng.choice(pool), "hi": rng.choice(pool)} for id in range(count)
        ]
        create = f"UNWIND $rows AS row MATCH (s:S {{k: row.k}}) CREATE (s)-[:{label}]->(n:{label}) SET n = row"
        db.execute(create, {"rows": rows})
    if rng.random() < 0.3:
        db.execute("CREATE INDEX FOR (r:R) ON (r.lo)")
    return db


def random_open_end(rng):
    one, other = rng.sample([f"r.{rng.choice(('lo', 'hi'))}", f"e.{rng.choice(('lo', 'hi'))}"], 2)
    return f"({one} IS NULL OR {one} {rng.choice(OPERATORS)} {other})"


def random_difference(rng, kind):
    one, other = rng.sample(["r.lo", "e.lo"], 2)
    difference = f"{one} - {other}"
    if kind in TIMES:
        function = rng.choice(list(UNITS))
        difference = f"duration.{function}({one}, {other}).{rng.choice(UNITS[function])}"
    amount = rng.choice(AMOUNTS if rng.random() < 0.4 else AMOUNTS[:8])
    if rng.random() < 0.4:
        return f"abs({difference}) {rng.choice(('<', '<='))} {amount}"
    return f"{difference} {rng.choice(OPERATORS)} {amount}"


@pytest.mark.parametrize("kind", VALUES)
@campaigns.seeds(quick=2, soak=100)
def test_derived_bounds_keep_the_rows_and_errors_of_nested_loops(kind, seeds):
    for seed in seeds:
        rng = random.Random(f"{kind} {seed}")
        thresholds = [*SMALL_TABLES, *rng.sample(under("memql.exec.ranges.range_table."), rng.randrange(3))]
        with tiny(thresholds), random_graph(rng, kind) as db:
            for _ in range(12):
                plain = f"r.lo {rng.choice(OPERATORS)} e.lo"
                derived = [random_open_end(rng), random_difference(rng, kind), random_difference(rng, kind)]
                terms = rng.sample(derived, rng.randint(1, 2)) + rng.sample([plain, "r.k = e.k"], rng.randrange(2))
                rng.shuffle(terms)
                test = " AND ".join(["r.id >= e.k", *terms])  # a lone derived bound would get no join
                form = "MATCH (e:E) " + rng.choice(FORMS)
                query = form.format(test)
                found = outcome(db, query, batch_rows=rng.choice((None, None, 1)))
                expected = outcome(db, query, ("derived_bounds",))
                if found is None and expected is not None:
                    # An index lookup by a later condition has skipped the failing pairs, which CASE rules out.
                    expected = outcome(db, form.format(f"CASE WHEN {test} THEN true END"))
                assert (found and sorted(found)) == (expected and sorted(expected)), (seed, query)


@pytest.mark.parametrize(
    ("values", "difference", "amounts"),
    [
        (NUMBERS["floats"] * 4, "r.lo - e.lo", [-1, 0.1, 0.2, 1e308]),
        (NUMBERS["large integers"] * 4, "r.lo - e.lo", [-1, 1, 2]),
        ([date(2021, 6, 25) + timedelta(days) for days in range(100)], "duration.inMonths(e.lo, r.lo).months", [-2, 1]),
        (AROUND_A_LONG_DAY, "duration.inDays(e.lo, r.lo).days", [-1, 0, 1]),
        (TIMES["datetimes"][:60], "duration.inSeconds(e.lo, r.lo).milliseconds", [-1_000, 0, 999]),
    ],
    ids=["floats", "large integers", "months", "zones", "parts of a second"],
)
def test_no_pair_at_the_edge_of_a_difference_is_lost(values, difference, amounts):
    """The join needs enough rows to build its table, since a scan tests the condition itself."""
    query = f"MATCH (e:E) MATCH (r:R) WHERE $n <= {difference} <= $n RETURN count(*)"
    with tiny(SMALL_TABLES), memoradb.open() as db:
        db.execute("UNWIND $values AS value CREATE (:E {lo: value}), (:R {lo: value})", {"values": values})
        assert uses(db, query, "derived_bounds")
        for n in amounts:
            assert outcome(db, query, (), {"n": n}) == outcome(db, query, ("derived_bounds",), {"n": n})


@pytest.mark.parametrize("kind", ["integers", "large integers", "floats", "datetimes", "others"])
@campaigns.seeds(quick=2, soak=100)
def test_the_nearest_matches_are_those_of_all_pairs(kind, seeds):
    for seed in seeds:
        rng = random.Random(f"{kind} {seed}")
        operator = rng.choice(OPERATORS)
        direction, nearer = ("DESC", ">") if "<" in operator else ("ASC", "<")
        beside = rng.choice(("", " AND r.k = e.k", " AND r.id <> e.id", f" AND {random_open_end(rng)}"))
        test = f"r.lo {operator} e.lo{beside}"
        order = f"ORDER BY {rng.choice(('', 'e.id, '))}r.lo {direction}{rng.choice(('', ', r.id DESC'))}"
        first = rng.choice(("collect(r.id)[0]", "collect(r.hi)[..2]", "collect(r.hi)[1]", "collect(DISTINCT r.hi)[0]"))
        denial = f"NOT EXISTS {{ (q:R) WHERE {test.replace('r.', 'q.')} AND q.lo {nearer} r.lo }}"
        hop = f"MATCH (s)-[:R]->(r) WHERE {test}"
        queries = [
            ("nearest_collect", f"OPTIONAL MATCH (r:R) WHERE {test} WITH e, r {order} RETURN e.id, {first}"),
            ("nearest_by_denial", f"OPTIONAL MATCH (r:R) WHERE {test} AND {denial} RETURN e.id, r.id"),
            ("nearest_expansion", f"OPTIONAL {hop} WITH e, r {order} WITH e, {first} AS first RETURN e.id, first"),
            ("nearest_expansion", f"CALL (*) {{ {hop} RETURN r ORDER BY r.lo {direction} LIMIT 2 }} RETURN e.id, r.id"),
        ]
        with tiny(SMALL_TABLES), random_graph(rng, kind) as db:
            for switch, rest in queries:
                query = f"MATCH (s:S)-[:E]->(e) {rest}"
                expected = outcome(db, query, (switch,))
                assert expected is not None
                # Not sorted: the groups come in the order of their first rows.
                assert outcome(db, query) == expected, (seed, query)
                assert outcome(db, query, batch_rows=3) == expected, (seed, query)


def test_a_denial_keeps_points_that_no_other_point_is_greater_than():
    with tiny(SMALL_TABLES), memoradb.open() as db:
        db.execute("UNWIND range(0, 19) AS i CREATE (:E {t: point({x: 50, y: 50})}), (:R {lo: point({x: i, y: -i})})")
        denial = "NOT EXISTS { (q:R) WHERE r.lo < q.lo <= e.t }"
        query = f"MATCH (e:E) OPTIONAL MATCH (r:R) WHERE {BEFORE} AND {denial} RETURN count(r)"
        assert uses(db, query, "nearest_by_denial")
        assert db.execute(query).value() == 20 * 20
