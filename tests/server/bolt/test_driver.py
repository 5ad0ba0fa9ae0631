"""Neo4j's Python driver works as it does with Neo4j."""

import ssl
import threading
from contextlib import ExitStack, contextmanager

import pytest

import memoradb
from memoradb.server.app import running
from memoradb.server.bolt import framing
from memoradb.server.config import ServerConfig
from memoradb.server.tenants.databases import Subfolders
from memoradb.server.transport import traffic
from tests.server.bolt.values import EXPRESSIONS, comparison
from tests.server.certificates import certify
from tests.server.served import free_port, serve
from tests.waiting import eventually

neo4j = pytest.importorskip("neo4j", reason="needs the dependency group `drivers`")
errors = neo4j.exceptions

ENDLESS = "UNWIND range(1, 1000000) AS a UNWIND range(1, 1000000) AS b WITH a, b WHERE a + b < 0 RETURN count(*)"


@pytest.fixture(scope="module")
def shared():
    with serve(bolt=True) as served, neo4j.GraphDatabase.driver(served.bolt_url.replace("bolt", "neo4j")) as driver:
        yield served, driver


@pytest.fixture
def driver(shared):
    shared[0].database.execute("MATCH (n) DETACH DELETE n")
    return shared[1]


@contextmanager
def failing(code):
    with pytest.raises(errors.Neo4jError) as caught:
        yield
    assert caught.value.code.endswith(code), caught.value


def value(driver, text, **parameters):
    return driver.execute_query(text, parameters).records[0][0]


@pytest.mark.parametrize("expression", EXPRESSIONS)
def test_a_value_goes_out_and_comes_back_equal(driver, expression):
    (once,) = value(driver, f"RETURN [{expression}]")
    column = driver.execute_query(f"UNWIND range(1, 20) AS i RETURN {expression}").records[-1][0]
    assert value(driver, comparison(expression), a=once, b=column) is True


def test_values_are_the_drivers_own(driver):
    text = (
        "RETURN date('1969-12-31'), datetime('2021-10-31T02:30+01:00[Europe/Berlin]'), duration('P1M2DT-3.5S'), "
        "point({longitude: 1, latitude: 2, height: 3}), vector([1, 0.5], 2, FLOAT32), $bytes, isNaN($nan), 0.0 / 0"
    )
    day, moment, duration, point, vector, raw, is_nan, nan = driver.execute_query(
        text, bytes=b"\0" * 70_000, nan=float("nan")
    ).records[0]
    assert (day.iso_format(), moment.iso_format()) == ("1969-12-31", "2021-10-31T02:30:00.000000000+01:00")
    assert (duration, point) == (
        neo4j.time.Duration(months=1, days=2, seconds=-3.5),
        neo4j.spatial.WGS84Point((1, 2, 3)),
    )
    assert (vector, raw, is_nan, nan != nan) == ([1.0, 0.5], b"\0" * 70_000, True, True)


def test_a_vector_arrives_as_a_list_with_a_warning_that_says_how_to_get_it_back(driver):
    vector = "vector([0.1, -3e30, 1e-40], 3, FLOAT32)"
    (record,), summary, _ = driver.execute_query(f"CREATE (n {{v: {vector}}}) RETURN n")
    warning, _ = summary.gql_status_objects
    way_back = warning.status_description.partition(". ")[2].partition(" gives")[0]
    assert (warning.gql_status, value(driver, f"RETURN {way_back} = {vector}", list=record["n"]["v"])) == (
        "01N83",
        True,
    )


def test_elements_and_paths_form_one_graph(driver):
    driver.execute_query("CREATE (a:A:B {k: 1})<-[:R {w: 2}]-(b:C)-[:S]->(b)-[:T]->(a)")
    with driver.session() as session:
        result = session.run("MATCH p = (a:A)<-[r:R]-()-[:S]-()-[:T]->() RETURN r, p, a, elementId(a)")
        r, path, a, element_id = result.single()
    assert (r.end_node, r.end_node.element_id, r["w"], a.labels, dict(a)) == (a, element_id, 2, {"A", "B"}, {"k": 1})
    assert [(one.type, one.end_node == a) for one in path] == [("R", True), ("S", False), ("T", True)]
    (_, _, _), (first, *_) = driver.execute_query("CALL db.schema.visualization()").records[0]
    assert first.start_node["name"] == "C"


def test_a_column_of_nodes_or_maps_arrives_like_its_single_values(driver):
    driver.execute_query(
        "UNWIND range(1, 40) AS i CREATE (:$(['A', 'B'][i % 2]) {i: i, s: 'é'})-[:R]->({`i`: [i, null][i % 2]})"
    )
    text = "MATCH (a)-[r]->(b) WITH r, a, b, {k: {i: a.i}, l: b.i} AS m, {} AS e RETURN r, a, b, m, e, [a, b, m, e]"
    for r, a, b, m, e, each in driver.execute_query(text).records:
        assert ([a, b, m, e], r.nodes, a.labels, dict(a)) == (each, (a, b), {"AB"[a["i"] % 2]}, {"i": a["i"], "s": "é"})
        assert (m, b.labels) == ({"k": {"i": a["i"]}, "l": b.get("i")}, set())


def test_rows_come_as_they_are_asked_for_also_of_several_results(driver):
    with driver.session(fetch_size=7) as session, session.begin_transaction() as tx:
        first = tx.run("UNWIND range(1, 3000) AS i RETURN i, toString(i) + 'é', i / 2.0")
        second, third = tx.run("UNWIND range(1, 20) AS i RETURN -i"), tx.run("UNWIND range(1, 999) AS i RETURN i")
        assert (next(first)[0], next(second)[0], next(third)[0], third.consume().query_type) == (1, -1, 1, "r")
        assert second.value() == list(range(-2, -21, -1))
        assert first.values() == [[i, f"{i}é", i / 2] for i in range(2, 3001)]


def test_a_transaction_is_all_or_nothing_and_its_reason_is_recorded(driver):
    with driver.session() as session:
        with session.begin_transaction() as tx:
            tx.run("CREATE (:A)")
            tx.rollback()
        with failing("ArithmeticError"), session.begin_transaction() as tx:
            tx.run("CREATE (:B)")
            tx.run("RETURN 1 / 0")
        with failing("AccessMode"):
            session.execute_read(lambda tx: tx.run("CREATE (:C)").consume())
        with session.begin_transaction(metadata={"reason": "why"}) as tx:
            tx.run("CREATE (:D)")
            assert value(driver, "RETURN COUNT { () }") == 0
        bookmarks = session.last_bookmarks()
    with driver.session(bookmarks=bookmarks) as session:
        history = "MATCH (n) CALL db.history(n) YIELD reason, principal RETURN labels(n), reason, principal"
        assert session.run(history).values() == [[["D"], "why", f"neo4j-python/{neo4j.__version__}"]]


def test_managed_transactions_that_conflict_are_run_again(shared, driver):
    driver.execute_query("CREATE (:N {k: 0})")
    attempts = []

    def add(tx):
        attempts.append(tx.run("MATCH (n:N) SET n.k = n.k + 1").consume())
        if len(attempts) == 1:
            shared[0].database.execute("MATCH (n:N) SET n.k = n.k + 10")

    with driver.session(initial_retry_delay=0.001) as session:
        session.execute_write(add)
    assert (len(attempts), value(driver, "MATCH (n:N) RETURN n.k")) == (2, 11)


def test_a_summary_has_counters_plans_and_notifications(driver):
    summary = driver.execute_query("PROFILE CREATE (a:A {k: 1})-[:R]->(a) RETURN a").summary
    counters = summary.counters
    assert (summary.query_type, summary.database, summary.server.agent) == ("rw", "neo4j", "Neo4j/5.26.0")
    assert (counters.nodes_created, counters.relationships_created, counters.contains_updates) == (1, 1, True)
    assert (summary.profile["operatorType"], summary.profile["rows"], summary.plan) == ("ProduceResults", 1, None)
    summary = driver.execute_query("EXPLAIN MATCH (n:Nothing) DELETE n").summary
    warning, outcome = summary.gql_status_objects
    assert (summary.query_type, bool(summary.plan["children"]), outcome.gql_status) == ("w", True, "00001")
    assert (warning.gql_status, warning.raw_severity, warning.position.line) == ("01N50", "WARNING", 1)
    for unwanted in (
        {"notifications_min_severity": "OFF"},
        {"notifications_disabled_classifications": ["UNRECOGNIZED"]},
    ):
        with driver.session(**unwanted) as session:
            (outcome,) = session.run("MATCH (n:Nothing) RETURN n").consume().gql_status_objects
        assert outcome.gql_status == "02000"


@pytest.mark.parametrize("version", [version for version in framing.VERSIONS if version >= (4, 3)])
def test_every_version_has_its_own_forms(shared, version, monkeypatch):
    monkeypatch.setattr(framing, "VERSIONS", (version,))
    with neo4j.GraphDatabase.driver(shared[0].bolt_url.replace("bolt", "neo4j")) as driver:
        summary = driver.execute_query("MATCH (n:Nothing) RETURN n").summary
        (warning,) = [status for status in summary.gql_status_objects if status.is_notification]
        assert (summary.server.protocol_version, warning.raw_classification) == (version, "UNRECOGNIZED")
        with pytest.raises(errors.CypherSyntaxError, match="Undefined variable `x`"):
            driver.execute_query("RETURN x")


def test_errors_have_neo4js_codes_and_leave_the_connection_usable(driver):
    with pytest.raises(errors.CypherSyntaxError, match="Undefined variable `x`") as caught:
        driver.execute_query("RETURN x")
    assert (caught.value.gql_status, caught.value.gql_classification.value) == ("42N62", "CLIENT_ERROR")
    for terms, code in [
        ({"database": "other"}, "DatabaseNotFound"),
        ({"impersonated_user": "ada"}, "Forbidden"),
        ({"bookmarks": neo4j.Bookmarks.from_raw_values(["FB:x"])}, "InvalidBookmark"),
    ]:
        with failing(code), driver.session(**terms) as session:
            session.run("RETURN 1")
    with driver.session() as session:
        with failing("TransactionTimedOutClientConfiguration"):
            session.run(neo4j.Query(ENDLESS, timeout=0.01))
        with failing("TransactionTimedOutClientConfiguration"), session.begin_transaction(timeout=0.01) as tx:
            tx.run(ENDLESS)
        assert session.run("RETURN 1").single()[0] == 1


def test_a_statement_can_be_terminated_from_another_connection(driver):
    def terminate():
        listing = "SHOW TRANSACTIONS YIELD transactionId, currentQuery WHERE currentQuery STARTS WITH 'UNWIND'"
        eventually(lambda: driver.execute_query(listing).records)
        driver.execute_query("TERMINATE TRANSACTION $id", id=value(driver, listing))

    (thread := threading.Thread(target=terminate)).start()
    with failing("Transaction.Terminated"), driver.session() as session:
        session.run(ENDLESS)
    thread.join()


def test_passwords_and_tokens_sign_in_over_tls(tmp_path):
    files = certify(tmp_path / "tls")
    trusted = ssl.create_default_context(cafile=files["tls_certificate"])
    with serve(bolt=True, token="the token", **files) as served:
        url = served.bolt_url.replace("+s", "")
        with neo4j.GraphDatabase.driver(url, auth=("anybody", "the token"), ssl_context=trusted) as driver:
            create = "CREATE USER ada SET PASSWORD 'long enough' CHANGE NOT REQUIRED"
            with driver.session(database="system") as session, session.begin_transaction() as tx:
                tx.run(create)
                tx.rollback()
            assert driver.execute_query("SHOW USERS YIELD user", database_="system").records == []
            driver.execute_query(create, database_="system")
            as_ada = {"auth_": ("ada", "long enough"), "database_": "system"}
            assert driver.execute_query("SHOW CURRENT USER", **as_ada).records[0][0] == "ada"
            with failing("AccessMode"):
                driver.execute_query("CREATE ()", database_="system")
            assert driver.verify_authentication(neo4j.bearer_auth("the token"))
            assert not driver.verify_authentication(("ada", "wrong"))
        with neo4j.GraphDatabase.driver(url, ssl_context=trusted) as driver, pytest.raises(errors.AuthError):
            driver.verify_connectivity()
        plain = neo4j.GraphDatabase.driver(url.replace("bolt", "neo4j"))
        with plain, pytest.raises(errors.ClientError, match="speaks only TLS"):
            plain.verify_connectivity()


def test_a_server_that_stops_leaves_no_idle_tls_connection_open(tmp_path):
    files, before = certify(tmp_path), set(traffic.connections)
    with ExitStack() as clients:
        with serve(bolt=True, **files) as served:
            driver = clients.enter_context(neo4j.GraphDatabase.driver(served.bolt_url.replace("+s", "+ssc")))
            wire = clients.enter_context(memoradb.connect(served.config.wire_url(), ca_file=files["tls_certificate"]))
            assert value(driver, "RETURN 1") == len(wire.execute("RETURN 1")) == 1
        assert traffic.connections <= before


def test_each_of_several_databases_is_reached_by_name(tmp_path):
    config = ServerConfig(http_port=0, wire_port=0, mcp_port=0, bolt_port=free_port())
    store = Subfolders(str(tmp_path), lambda path, create: memoradb.open(path, create=create, durability="relaxed"))
    with (
        memoradb.open(tmp_path / "system") as system,
        running(system, config, lambda server: server.add_databases(store, 10)),
        neo4j.GraphDatabase.driver(config.bolt_url().replace("bolt", "neo4j")) as driver,
    ):
        with pytest.raises(errors.ClientError, match="if they name none: CREATE DATABASE neo4j"):
            driver.execute_query("RETURN 1")
        with driver.session(database="system") as session:
            probes = ("RETURN 1", "call db.ping()", "CALL dbms.components() YIELD versions RETURN versions[0]")
            assert [session.run(text).single()[0] for text in probes] == [1, True, "5.26.0"]
            for text, code in [
                ("SHOW USRS", "SyntaxError"),
                ("MATCH (n) RETURN n", "InvalidConfiguration"),
                ("CALL db.ping() YIELD success CREATE ()", "AccessMode"),
                ("CALL db.ping() YIELD success LOAD CSV FROM 'file:///a' AS row RETURN row", "Forbidden"),
            ]:
                with failing(code):
                    session.run(text)
        with pytest.raises(errors.ClientError) as caught:
            driver.execute_query("RETURN 1", database_="other")
        assert caught.value.message == "Database does not exist. Database name: 'other'."
        for name in ("neo4j", "other"):
            driver.execute_query("CREATE DATABASE $name WAIT", name=name, database_="system")
            driver.execute_query("CREATE ({name: $name})", name=name, database_=name.title())
        assert value(driver, "MATCH (n) RETURN collect(n.name)") == ["neo4j"]
        driver.execute_query("CREATE OR REPLACE DATABASE other")
        assert driver.execute_query("MATCH (n) RETURN n", database_="other").records == []
        listed = driver.execute_query("SHOW DATABASES YIELD name", database_="system").records
        assert [name for (name,) in listed] == ["neo4j", "other", "system"]
