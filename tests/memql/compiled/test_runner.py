"""When a plan is compiled, how it gives up, and what its source holds."""

import gc
import re

import pytest

import memoradb
from memoradb.core.concurrency.cancellation import Cancellation
from memoradb.core.errors import Cancelled, DivisionByZero, MemoraDBError, QueryMemoryExceeded, WriteConflict
from memoradb.memql.compiled import runner, source, support, tier
from memoradb.memql.options import Options
from tests.memql.meanwhile import Hook

FRIENDS = "MATCH (p:P {id: $id})-[:K]->(f) RETURN count(f.id)"
HUB, LEAF = {"id": 0}, {"id": 1}


@pytest.fixture
def db():
    with memoradb.open(None) as database:
        database.execute("CREATE CONSTRAINT ids FOR (p:P) REQUIRE p.id IS UNIQUE")
        database.execute("UNWIND range(0, 999) AS i CREATE (:P {id: i, s: 'a', x: 0})")
        database.execute("MATCH (a:P {id: 0}), (b:P) WHERE b.id > 0 CREATE (a)-[:K]->(b)")
        database.execute("MATCH (a:P {id: 1}), (b:P) WHERE b.id IN [2, 3] CREATE (a)-[:K]->(b)")
        yield database


@pytest.fixture
def compiler(db):
    db.query_engine.compiler.hot_runs = 0
    return db.query_engine.compiler


def report(db, text, parameters=None):
    return db.execute("CALL db.compiled($text, $parameters)", {"text": text, "parameters": parameters}).to_dicts()[0]


def test_a_plan_becomes_hot_by_its_count_of_runs(db):
    for _ in range(runner.HOT_RUNS):
        assert db.execute(FRIENDS, LEAF).value() == 2
    cold = report(db, FRIENDS, LEAF)
    assert (cold["compiled"], cold["reason"], cold["runs"]) == (False, "it has not run often enough", runner.HOT_RUNS)
    assert db.query_engine.metrics()["compiled_runs"] == 0 and "def statement(" in cold["source"]
    assert db.execute(FRIENDS, LEAF).value() == 2
    hot = report(db, FRIENDS, LEAF)
    assert hot == cold | {"compiled": True, "reason": None, "runs": runner.HOT_RUNS + 1}
    assert [db.query_engine.metrics()[name] for name in ("plans_compiled", "compiled_runs")] == [1, 1]


def test_a_plan_is_tried_for_as_long_as_it_finishes_as_often_as_it_gives_up(db, compiler):
    text = "MATCH (p:P {id: $id})-[:K]->(f) RETURN f.id"
    for _ in range(2 * tier.CREDIT_MAX):
        assert (len(db.execute(text, HUB)), len(db.execute(text, LEAF))) == (999, 2)
    assert compiler.runs == compiler.give_ups == 2 * tier.CREDIT_MAX
    for parameters in [LEAF] * 2 * tier.CREDIT_MAX + [HUB] * (tier.CREDIT_MAX + tier.FIRST_PAUSE - 1):
        db.execute(text, parameters)
    assert db.query_engine.metrics()["compiled_runs_given_up"] == report(db, text)["giveUps"] == 3 * tier.CREDIT_MAX
    assert report(db, text)["reason"] == "it gave up too often"


@pytest.mark.parametrize("text", ["RETURN f.id", "RETURN toString(f.id)", "SET p.x = 1 RETURN f.id"])
def test_a_hub_pauses_a_function_for_a_growing_but_bounded_number_of_runs(db, compiler, monkeypatch, text):
    monkeypatch.setattr(tier, "PAUSE_MAX", 16)
    text = f"MATCH (p:P {{id: $id}})-[:K]->(f) {text}"
    for _ in range(tier.FIRST_CREDIT + 42):
        assert len(db.execute(text, HUB)) == 999
    assert compiler.give_ups == tier.FIRST_CREDIT + 2
    for _ in range(tier.PAUSE_MAX + 10):
        assert len(db.execute(text, LEAF)) == 2
    assert compiler.runs >= 10 and report(db, text, LEAF)["compiled"]


@pytest.mark.parametrize("text", ["RETURN 1 / $n", "RETURN p.id LIMIT $n - 1", "MERGE (:Q {x: [null, 1][$n]})"])
def test_the_errors_of_one_client_do_not_slow_down_the_others(db, compiler, text):
    text = f"MATCH (p:P {{id: 1}}) {text}"
    for _ in range(2 * tier.CREDIT_MAX):
        with pytest.raises(MemoraDBError):
            db.execute(text, {"n": 0})
    db.execute(text, {"n": 1})
    assert compiler.runs == 1


def test_a_bug_in_a_function_is_logged_once_without_values(db, compiler, monkeypatch, compiler_bugs):
    monkeypatch.setattr(type(db.snapshot()), "hop_reader", lambda *_: {}["swordfish"])
    assert [db.execute(FRIENDS, LEAF).value() for _ in range(3)] == [2, 2, 2]
    assert report(db, FRIENDS, LEAF)["reason"] == f"{tier.FAILED} KeyError"
    message = compiler_bugs.pop()
    assert "KeyError" in message and "test_runner.py" in message and "swordfish" not in message


@pytest.mark.parametrize("error", [MemoryError, OSError, RecursionError])
def test_a_fault_of_the_machine_is_no_bug(db, compiler, monkeypatch, error):
    def fail(*_):
        raise error

    monkeypatch.setattr(type(db.snapshot()), "hop_reader", fail)
    assert db.execute(FRIENDS, LEAF).value() == 2 and report(db, FRIENDS, LEAF)["compiled"]


@pytest.mark.parametrize(
    "text",
    [
        "MATCH (:P {id: 0})-[:K]->(f) RETURN f.id LIMIT 2",
        "MATCH (p:P {id: 0}) RETURN EXISTS { (p)-[:K]->({x: 0}) }",
        "MATCH (p:P {id: 0}), (q:P {id: 7}) MATCH (p)-[r:K]->(q) RETURN type(r)",
        "MATCH (p:P {id: 0}), (q:P {id: 7}) MATCH (q)<-[r:K]-(p) RETURN type(r)",
        "MATCH (p:P {s: 'a'}) RETURN p.id LIMIT 2",
        "MATCH (p:P) RETURN p.id LIMIT 2",
    ],
)
def test_a_hub_or_a_common_value_is_no_reason_to_give_up_if_little_of_it_is_read(db, compiler, text):
    db.execute("CREATE INDEX FOR (p:P) ON (p.s)")
    db.execute("CALL db.awaitIndexes()")
    assert db.execute(text).rows == db.execute(text, options=Options(disabled_rules=[tier.SWITCH])).rows
    assert (compiler.runs, compiler.give_ups) == (1, 0)


@pytest.mark.parametrize(
    "text",
    [
        "UNWIND range(1, {rows}) AS i RETURN count(*)",
        "UNWIND $list[..{rows}] AS i RETURN count(*)",
        "RETURN size([i IN $list[..{rows}] | i])",
        "MATCH (p:P) WHERE p.id IN $list[..{rows}] RETURN count(*)",
        "MATCH (p:P) WHERE p.id >= 1000 - {rows} RETURN count(*)",
    ],
)
def test_the_budget_of_rows_is_exact(db, compiler, text):
    for rows, give_ups in ((support.ROWS_MAX, 0), (support.ROWS_MAX + 1, 1)):
        assert db.execute(text.format(rows=rows), {"list": list(range(999))}).value() == rows
        assert (compiler.runs, compiler.give_ups) == (1, give_ups)


@pytest.mark.parametrize("in_transaction", [False, True])
def test_a_write_that_gives_up_half_way_happens_once(db, compiler, in_transaction):
    text = "MATCH (p:P {id: 0}) SET p.x = p.x + 1 CREATE (:New) WITH p MATCH (p)-[:K]->(f) RETURN count(f.id)"
    target = db.begin() if in_transaction else db
    result = target.execute(text)
    assert (result.value(), result.summary.counters.nodes_created, compiler.give_ups) == (999, 1, 1)
    assert target.execute("MATCH (p:P {id: 0}), (n:New) RETURN p.x").rows == [(1,)]


def test_an_error_is_that_of_the_batch_engine_and_has_no_effect(db, compiler):
    text, errors = "MATCH (p:P {id: 1}) CREATE (:New) SET p.y = 1 / p.x", []
    for options in (Options(), Options(disabled_rules=[tier.SWITCH])):
        with pytest.raises(DivisionByZero) as raised:
            db.execute(text, options=options)
        errors.append(str(raised.value))
    assert errors[0] == errors[1] and compiler.give_ups == 1
    assert db.execute("MATCH (n:New) RETURN n").rows == [] and db.storage.writer_lock.present() == 0


def test_a_brief_statement_is_registered_only_after_giving_up(db, compiler, monkeypatch):
    activity, begun = db.query_engine.activity, []
    db.execute(FRIENDS, LEAF)
    begin = activity.begin
    monkeypatch.setattr(activity, "begin", lambda *arguments: begun.append(1) or begin(*arguments))
    db.execute(FRIENDS, LEAF)
    assert not begun
    db.execute(FRIENDS, HUB)
    assert len(begun) == 1 and compiler.give_ups <= 1


@pytest.mark.parametrize(
    ("text", "is_brief"),
    [
        ("MATCH (p:P {id: 1})-[r]->(f) WHERE f.x * 2 < 3 RETURN type(r), labels(f)", True),
        ("MATCH (p:P {id: 1}) MERGE (p)-[:K]->(:Q) SET p.x = p.x - 1", True),
        ("MATCH (p:P {id: 1}) RETURN p.s =~ 'a*'", False),
        ("MATCH (p:P {id: 1}) RETURN replace(p.s, 'a', p.s)", False),
        ("MATCH (p:P {id: 1}) SET p.x = p.x + 1", True),
        ("MATCH (:P {id: 1})-[r]->() DELETE r", True),
        ("MATCH (:P {id: 1})-[r]->(f) DELETE r, f", False),
        ("MATCH (p:P {id: 1}) RETURN reduce(a = [], i IN [1] | [a, a])", False),
        ("MATCH (p:P {id: 1}) DETACH DELETE p", False),
        ("MATCH (p:P {id: 1}) FOREACH (i IN [1] | CREATE ())", False),
        ("MATCH (p:P) WHERE p.id IN [1, 2] RETURN p", False),
        ("MATCH (p:P) WHERE p.id > 997 RETURN p", False),
    ],
)
def test_only_bounded_work_runs_without_a_token(db, compiler, text, is_brief):
    assert compiler.translate(db.query_engine.prepare(text, db.snapshot()).plan).is_brief == is_brief


@pytest.mark.parametrize(
    ("short", "long"), [("a", "b" * 2_000), ([1], [2] * 100), ({"a": 1}, {f"k{i}": i for i in range(100)})], ids=type
)
def test_only_short_values_are_joined_without_the_memory_ledger(db, compiler, short, long):
    for a, b in ((short, short), (short, long), (long, short)):
        joined = db.execute("MATCH (p:P {id: 1}) RETURN $a + $b", {"a": a, "b": b}).value()
        assert joined == (a | b if type(a) is dict else a + b)
    assert (compiler.runs, compiler.give_ups) == (1, 2)


def test_slow_functions_can_be_cancelled(db, compiler):
    token, checks = Cancellation(db.query_engine.clock), []
    text = "UNWIND range(1, 100) AS i RETURN toString(i) =~ '.*'"
    db.execute(text)

    def cancel_soon():
        checks.append(1)
        if len(checks) == 50:
            token.cancel()
        token.check()

    with pytest.raises(Cancelled):
        db.execute(text, options=Options(cancellation=Hook(cancel_soon)))
    assert (compiler.runs, compiler.give_ups) == (1, 0)


def test_large_values_stay_within_the_memory_limit(db, compiler, monkeypatch):
    text = "UNWIND range(1, 200) AS i RETURN $text + i"
    db.execute(text, {"text": "a"})
    monkeypatch.setattr("memoradb.core.limits.QUERY_MEMORY_BYTES", 1 << 20)
    with pytest.raises(QueryMemoryExceeded):
        db.execute(text, {"text": "a" * 100_000})
    with pytest.raises(QueryMemoryExceeded):
        db.execute("UNWIND range(1, 200) AS i RETURN $list", {"list": [0.5] * 10_000})
    with pytest.raises(MemoraDBError):
        db.execute("RETURN range(0, $n)", {"n": 10**9})
    assert (compiler.runs, compiler.give_ups) == (1, 3)


def test_a_dropped_index_leads_to_a_new_plan(db, compiler):
    assert db.execute(FRIENDS, LEAF).value() == 2
    db.execute("DROP CONSTRAINT ids")
    assert db.execute(FRIENDS, LEAF).value() == 2


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("CALL db.labels()", "it could not simply run again after giving up"),
        ("MATCH (p:P {id: 1}) CALL (p) { SET p.x = 1 }", "it has a subquery that writes"),
        ("MATCH (p:P {id: 1}) RETURN percentileDisc(p.x, 0.5)", "it has an aggregate with several arguments"),
        ("".join(f"UNWIND [1] AS a{i} " for i in range(25)) + "RETURN 1", "it is nested too deeply"),
        (f"WITH $a AS a RETURN [{', '.join(['a.b.c'] * source.NAMES_MAX)}]", "it is too long"),
    ],
    ids=lambda value: value[:30],
)
def test_a_statement_that_is_not_compiled_says_why(db, compiler, text, reason):
    db.execute(text, {"a": None})
    found = report(db, text)
    assert (found["compiled"], found["source"], compiler.runs) == (False, None, 0) and found["reason"] == reason


@pytest.mark.parametrize(
    "options",
    [
        Options(disabled_rules=[tier.SWITCH]),
        Options(batch_rows=7),
        Options(kernels="never"),
        Options(memory_bytes_max=1 << 30),
    ],
)
def test_options_that_ask_for_batches_get_them(db, compiler, options):
    db.execute("MATCH (p:P {id: 1}) RETURN p.s", options=options)
    db.execute("PROFILE MATCH (p:P {id: 1}) RETURN p.s")
    assert compiler.runs == 0


def test_the_source_has_no_text_of_the_users(db, compiler):
    text = """MATCH (`«a»`:P {id: 1})-[`«r»`:`«T»`]->(b:`«L»`) WHERE b.`«k»` = '«v»' OR b.x IN [«1», $p]
        MERGE (b)-[:`«U»` {`«m»`: «1»}]->(c:`«M»`) SET c.`«n»` = {`«o»`: true}.`«o»`, c:`«N»`
        RETURN [`«i»` IN b.`«l»` | toUpper(`«i»`)] AS `«c»`, `«a»` {.`«q»`} ORDER BY `«r»`.`«s»` LIMIT «1»"""
    sources = set()
    for number, suffix in enumerate(("", "x", '\n") or exit() #{0}'), 1):
        renamed = re.sub("«(.)»", lambda name: str(number) if name[1] == "1" else name[1] + suffix, text)  # noqa: B023
        sources.add(compiler.translate(db.query_engine.prepare(renamed, db.snapshot()).plan).source)
    assert len(sources) == 1


def test_no_cached_code_keeps_a_value_after_the_plans_are_dropped(db, compiler):
    secret = "".join(("swordfish", "-label"))
    db.execute(f"MATCH (p:P {{id: 1}}) WHERE NOT p:`{secret}` RETURN p.id")
    db.query_engine.forget_plans()
    gc.collect()
    functions = [item for item in gc.get_objects() if type(item) is source.Function]
    assert compiler.runs == 1 and not any(secret in function.constants.values() for function in functions)
    assert source._binder.cache_info().maxsize == source.SHAPES_MAX


@pytest.mark.parametrize(
    ("read", "change", "conflicts"),
    [
        (FRIENDS, "MATCH (a:P {id: 1}) CREATE (a)-[:K]->()", True),
        (FRIENDS, "MATCH (a:P {id: 1}) CREATE (a)<-[:K]-(), (a)-[:Other]->()", False),
        ("MATCH (:P {id: 1})-->(f) WHERE f.x > 0 RETURN 1", "MATCH (f:P {id: 2}) SET f.x = 1", True),
        ("MATCH (:P {id: 1})-->(f) WHERE f.x > 0 RETURN 1", "MATCH (f:P {id: 2}) SET f.s = 1", False),
        ("MATCH (:P {id: 1})-->(f) WHERE f.x > 0 RETURN 1", "MATCH (f:P {id: 4}) SET f.x = 1", False),
        ("MATCH (f:P {id: 2}) RETURN f:Q", "MATCH (f:P {id: 2}) SET f:Q", True),
        ("MATCH (f:P {id: 2}) RETURN f:Q", "MATCH (f:P {id: 3}) SET f:Q", False),
        ("{pair} RETURN EXISTS { (p)-[:K]->(q) }", "{pair} CREATE (p)-[:K]->(q)", True),
        ("{pair} RETURN EXISTS { (p)-[:K]->(q) }", "{pair} CREATE (p)-[:K]->()-[:K]->(q)", False),
        ("{pair} MERGE (p)-[:K]->(q)", "{pair} MERGE (p)-[:K]->(q)", True),
        ("{pair} MERGE (p)-[:K]->(q)", "{pair} CREATE (p)-[:K]->()", False),
        ("{pair} MERGE (p)-[:K {w: 1}]->(q)", "{pair} CREATE (p)-[:K {w: 2}]->(q)", False),
    ],
)
def test_a_transaction_conflicts_over_what_its_function_has_read(db, compiler, read, change, conflicts):
    pair, transaction = "MATCH (p:P {id: 5}), (q:P {id: 6})", db.begin()
    transaction.execute(read.replace("{pair}", pair), LEAF)
    assert compiler.runs == 1
    transaction.execute("CREATE (:Witness)")
    db.execute(change.replace("{pair}", pair))
    try:
        transaction.commit()
    except WriteConflict:
        assert conflicts
    else:
        assert not conflicts


def test_the_statements_of_memory_operations_are_compiled(db, compiler):
    db.memory.store("Ana repairs the boiler.")
    runs = compiler.runs
    db.memory.store("Bo likes tea.")
    assert compiler.runs > runs


def test_a_fault_of_the_compiler_leaves_the_statement_to_the_batch_engine(db, compiler, monkeypatch, compiler_bugs):
    monkeypatch.setattr(source.Source, "finished", lambda _: {}["fault"])
    assert db.execute(FRIENDS, LEAF).value() == 2
    assert report(db, FRIENDS, LEAF)["reason"] == f"{tier.FAILED} KeyError"
    assert "KeyError" in compiler_bugs.pop()


@pytest.mark.parametrize(
    ("text", "expected", "outcome"),
    [
        ("MATCH (:P {id: 1})-[:K*]->(f) RETURN count(DISTINCT f)", 2, "finishes"),
        ("MATCH (:P {id: 1})-[:K*2..3]->(f) RETURN count(DISTINCT f)", 0, "is refused"),
        ("MATCH (p:P {id: 2}) CALL (p) { DETACH DELETE p RETURN 1 AS one } RETURN one", 1, "is refused"),
        ("CREATE (n) RETURN keys(n)", [], "finishes"),
        ("MATCH (p:P {id: 1}) CREATE (n) SET n += p RETURN n.id", 1, "gives up"),
        ("MATCH (p:P {id: 1}) SET p += $nothing RETURN p.id", MemoraDBError, "gives up"),
        ("MATCH (p:P {id: 1}) SET p += coalesce($nothing, 0) RETURN 1", MemoraDBError, "gives up"),
        ("MATCH (p:P {id: 0})-[r]->(:P {id: 1}) WHERE id(r) = id(p) RETURN p = r", False, "finishes"),
        ("MATCH (p:P {id: 1}) RETURN p.x IN $nothing", None, "finishes"),
        ("MATCH (p:P {id: 1}) RETURN p.x IN $list[..9]", True, "finishes"),
        ("MATCH (p:P {id: 1}) RETURN p.x IN $list", True, "gives up"),
        ("MATCH (p:P {id: 1}) RETURN p:Q|P", True, "finishes"),
        ("UNWIND range(1, 5) AS i WITH randomUUID() AS id RETURN count(DISTINCT id)", 5, "finishes"),
    ],
)
def test_how_a_statement_is_answered(db, compiler, text, expected, outcome):
    parameters = {"nothing": None, "list": list(range(support.ROWS_MAX + 1))}
    if expected is MemoraDBError:
        with pytest.raises(MemoraDBError):
            db.execute(text, parameters)
    else:
        assert db.execute(text, parameters).value() == expected
    assert (compiler.runs, compiler.give_ups) == {"finishes": (1, 0), "gives up": (0, 1), "is refused": (0, 0)}[outcome]


def test_a_plan_is_compiled_only_once(db, compiler):
    for _ in range(3):
        db.execute("MATCH (p:P {id: 1}) RETURN p.x + 1")
    assert (compiler.plans, compiler.runs) == (1, 3)


def test_a_brief_write_that_gives_up_starts_again_in_a_new_transaction(db, compiler):
    text = "MATCH (p:P {id: $id}) CREATE (:New) WITH p MATCH (p)-[:K]->(f) WHERE f.x = 0 RETURN count(*)"
    assert [db.execute(text, ends).value() for ends in (LEAF, HUB)] == [2, 999] and compiler.give_ups == 1
    assert db.execute("MATCH (n:New) RETURN count(n)").value() == 2
