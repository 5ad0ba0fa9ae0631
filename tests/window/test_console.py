"""The console, on graphs without memories."""

import csv
import json
from itertools import pairwise

import pytest
from playwright.sync_api import expect

from memoradb.core.errors import Cancelled
from memoradb.server.http import console_results
from tests.server.several_databases import several
from tests.window.browser import settle
from tests.window.console import button, centre, drag, editor, run, until

PEOPLE = "CREATE (:Person {name: 'Ada'})-[:KNOWS]->(:Person {name: '<img src=x>'})"


@pytest.fixture
def ask(link, context):
    """Sends one of the console's requests, without a page."""
    base = context.request.get(link).url
    return lambda action, text, **more: context.request.post(f"{base}api/console/{action}", data={"text": text, **more})


def test_a_path_is_shown(ask) -> None:
    (result,) = ask("run", "CREATE p = (:A)-[:B]->(:C) RETURN p").json()["results"]
    assert result["rows"] == [["(:A)-[:B]->(:C)"]]


def test_a_query_is_completed_checked_run_and_kept(db, window, axe) -> None:
    db.execute(PEOPLE)
    page = window("console")
    editor(page).fill("MATCH (p:")
    page.keyboard.type("p")
    expect(page.get_by_role("option")).to_have_text(["Person"])
    page.keyboard.press("Tab")
    page.keyboard.insert_text(") /* 😀 */ RETRUN p")
    expect(page.locator(".cm-lintRange-error")).to_have_text("RETRUN")
    page.keyboard.press("Control+Enter")
    expect(page.get_by_role("alert")).to_contain_text("Did you mean RETURN?")

    button(page, "Parameters").click()
    page.get_by_role("textbox", name="Parameters").fill("{big: 9007199254740993}")
    query = "MATCH ()-->(p) UNWIND range(0, 50) AS i RETURN p, $big + i AS n"
    run(page, query)
    button(page, "Next").click()
    expect(page.get_by_role("cell")).to_have_text(["(:Person {name: '<img src=x>'})", "9007199254741043"])
    axe(page)
    with page.expect_download() as download:
        button(page, "Export JSON").click()
    assert [row["n"] - 2**53 for row in json.loads(download.value.path().read_bytes())] == [*range(1, 52)]
    button(page, "Plan").click()
    button(page, "Run and measure").click()
    expect(page.get_by_role("columnheader", name="Rows found")).to_be_visible()

    button(page, "Save").click()
    page.reload()
    expect(editor(page)).to_have_text(query)
    button(page, "History").click()
    page.get_by_role("button", name="RETRUN").click()
    expect(editor(page)).to_contain_text("MATCH (p:Person)")
    button(page, "Saved").click()
    expect(page.get_by_role("button", name="MATCH")).to_contain_text([query])


def test_a_graph_grows_in_steps_and_a_statement_can_be_cancelled(db, window, axe) -> None:
    db.execute("CREATE (h:Hub)-[:SELF]->(h) WITH h UNWIND range(2, 2000) AS i CREATE (h)-[:HAS]->(:Leaf)")
    page = window("console?query=MATCH (n) DETACH DELETE n")
    expect(editor(page)).to_contain_text("DELETE")
    button(page, "Hub 1").click()
    button(page, "Graph").click()
    expect(page.locator(".edges path")).to_have_count(1)  # its loop is among the result's nodes
    button(page, "Hub").press("Enter")
    expect(page.get_by_text("26 of 2,000 relationships shown")).to_be_visible()
    button(page, "Show more").click()
    expect(page.get_by_text("51 of 2,000 relationships shown")).to_be_visible()
    axe(page)
    button(page, "Hide what it opened").click()
    expect(button(page, "Leaf")).to_have_count(0)

    run(page, "MATCH (a), (b), (c) WHERE id(a) * id(b) + id(c) < -rand() CREATE (:Never)")
    page.get_by_role("button", name="Cancel").click()
    expect(page.get_by_text("Cancelled.")).to_be_visible()
    run(page, "CREATE ()")
    expect(page.get_by_text("nodes created: 1")).to_be_visible()
    assert "Never" not in str(list(db.execute("SHOW TRANSACTIONS")))


def test_nodes_in_several_columns_are_drawn_with_their_types_and_expanded_by_type(db, window, axe) -> None:
    db.execute(
        """CREATE (h:Hub {name: 'Hub'})-[:OWNS]->(:Shop {name: 'Shop'}) WITH h UNWIND range(1, 40) AS i
        CREATE (h)-[:`SELLS "all"`]->(:Item), (h)<-[:`SELLS "all"`]-(:Maker), (h)<-[:VISITS]-(:Guest)"""
    )
    page = window("console")
    run(page, "MATCH (h:Hub), (s:Shop) RETURN h, s")
    legend = page.get_by_role("group", name="Legend")
    expect(legend.get_by_role("button")).to_have_text(["→ OWNS 1"])

    button(page, "Hub").click()
    kinds = page.get_by_role("list", name="Relationships by type and direction").get_by_role("button")
    sales = ['SELLS "all", incoming: 0 of 40', 'SELLS "all", outgoing: 0 of 40']
    expect(kinds).to_have_text([*sales, "VISITS, incoming: 0 of 40", "OWNS, outgoing: 1 of 1"])
    kinds.first.click()
    expect(kinds.first).to_contain_text("25 of 40")
    kinds.first.click()
    expect(kinds.first).to_be_disabled()
    expect(legend.locator("span")).to_have_text(["Hub", "Maker", "Shop"])
    expect(legend.get_by_role("button")).to_have_text(['→ SELLS "all" 40', "→ OWNS 1"])

    legend.get_by_role("button", name="OWNS").click()
    expect(page.locator(".edges .near")).to_have_count(1)
    expect(page.locator(".node.dim")).to_have_count(40)
    axe(page)


def test_problems_have_their_place_in_a_script(ask) -> None:
    script = "RETURN ';'; /* nothing */;\n// note\nprofile MATCH (n:Nobody) RETURN n;\nRETURN oops; RETURN 1"
    for mode in ("", "EXPLAIN"):
        answer = ask("run", script, mode=mode).json()
        places = [problem["place"] for problem in answer["problems"]]
        assert [(at["line"], script[at["from"] : at["to"]]) for at in places] == [(3, "Nobody"), (4, "oops")]
        assert len(answer["results"]) == 2
    for parameters in ("[1]", "{a:", "{} AS a LIMIT 0"):
        assert "parameters" in ask("run", "RETURN 1", parameters=parameters).json()["detail"]


def test_plans_exports_and_parameters_never_write(db, ask) -> None:
    for mode in ("EXPLAIN", "PROFILE"):
        assert ask("run", "CREATE (); /* c */ PROFILE CREATE ()", mode=mode).ok
    assert not ask("csv", "CREATE (n) RETURN n").ok
    assert not ask("run", "RETURN 1", parameters="{} AS a UNION CREATE () RETURN {} AS a").ok
    assert db.execute("MATCH (n) RETURN count(n)").value() == 0


def test_a_table_is_bounded_and_an_export_is_whole_and_holds_no_formula(ask) -> None:
    texts = ["=1+1", " @x", 'a,"b"\nש', "x" * 100_000]
    query = "UNWIND $texts + [-1, range(1, 9999), date('2020-01-02')] + range(1, 2000) AS v RETURN v AS `+v`"
    parameters = json.dumps({"texts": texts})
    rows = ask("run", query, parameters=parameters).json()["results"][0]["rows"]
    assert len(rows) == 1000
    assert [(len(text), text[-3:]) for (text,) in (rows[3], rows[5])] == [(4000, "...")] * 2
    lines = ask("csv", query, parameters=parameters).text().splitlines(keepends=True)
    fields = [field for (field,) in csv.reader(lines, quoting=csv.QUOTE_NONNUMERIC)]
    assert fields[:6] == ["'+v", "'=1+1", "' @x", *texts[2:], -1]
    assert fields[7:] == ["2020-01-02", *range(1, 2001)]


SHOP = """
UNWIND range(1, 6) AS i
CREATE (:Customer {`Company Name`: 'Firm ' + i, City: '<b>' + i})-[:PLACED]->
    (:`<i>Order` {day: date({year: 2025, month: i}), amount: i * i - 4.5, items: i})
"""


def test_a_graph_is_coloured_and_sized_by_the_results_of_algorithms(db, window, axe) -> None:
    db.execute(
        "UNWIND ['a', 'b'] AS x CREATE (h {name: x}) WITH h, x UNWIND [1, 2] AS i CREATE (h)<-[:R]-({name: x + i})"
    )
    db.execute("CALL gds.graph.project('g', '*', '*')")
    db.execute("CALL gds.wcc.write('g', {writeProperty: 'part'})")
    page = window("console")
    ranked = "CALL gds.pageRank.stream('g') YIELD nodeId, score WITH gds.util.asNode(nodeId) AS n, score"
    run(page, f"{ranked} OPTIONAL MATCH (n)-[r]->(m) RETURN n, score, r, m")
    button(page, "Settings").click()
    page.get_by_role("combobox", name="Colour by").select_option("part")
    expect(page.get_by_role("combobox", name="Size by").get_by_role("option")).to_have_text(
        ["Relationships", "score", "part"]
    )
    page.get_by_role("combobox", name="Size by").select_option("score")
    a, a1, b = (button(page, name).locator("circle[fill]") for name in ("a", "a1", "b"))
    expect(a1).to_have_attribute("r", "5")
    assert a.get_attribute("fill") == a1.get_attribute("fill") != b.get_attribute("fill")
    axe(page)
    button(page, "Close").click()
    a.click()
    expect(page.get_by_text("2 of 2 relationships shown")).to_be_visible()
    expect(a).to_have_attribute("r", "18")


@pytest.mark.parametrize("width", [390, 1440])
def test_an_ordinary_graph_has_a_diagram_captions_a_full_screen_and_charts(db, window, axe, width) -> None:
    db.execute(SHOP)
    page = window("console")
    page.set_viewport_size({"width": width, "height": 900})
    expect(page.get_by_role("group", name="The schema as a diagram")).to_contain_text("PLACED")
    button(page, "<i>Order, 6 nodes").click()
    expect(page.get_by_role("definition")).to_have_text(["FLOAT", "DATE", "INTEGER"])
    axe(page)
    button(page, "Show examples").click()
    expect(button(page, "Firm 1")).to_be_visible()
    button(page, "Full screen").click()
    button(page, "Settings").click()
    page.get_by_role("combobox", name="Customer").select_option("City")
    button(page, "Close").click()
    expect(button(page, "<b>1")).to_be_visible()
    box = page.get_by_role("group", name="The result as a graph").bounding_box()
    assert box["width"] * box["height"] > 0.7 * width * 900
    axe(page)
    page.keyboard.press("Escape")
    expect(button(page, "Full screen")).to_be_focused()
    page.reload()
    editor(page).press("Control+Enter")
    expect(button(page, "<b>1")).to_be_visible()

    run(page, "MATCH (c)-->(o) RETURN c.City, o.amount, o.items ORDER BY o.items LIMIT 3")
    button(page, "Chart").click()
    expect(page.get_by_role("figure").get_by_role("listitem")).to_have_text(["<b>1 -3.5", "<b>2 -0.5", "<b>3 4.5"])
    axe(page)
    run(page, "MATCH ()-->(o) RETURN o.day, o.amount, o.items ORDER BY o.day")
    expect(page.get_by_role("figure")).to_have_count(0)
    button(page, "Chart").click()
    page.get_by_role("combobox", name="Column to draw").select_option("o.items")
    expect(page.get_by_role("img", name="o.items by o.day").locator("circle")).to_have_count(6)
    assert page.locator(".axis.up span").count() > 2
    axe(page)
    assert page.evaluate("document.documentElement.scrollWidth") <= width


AIRPORTS = """
UNWIND range(0, 1049) AS i CREATE (a:Airport {id: i, country: 'SE', code: 'A' + i})
WITH collect(a) AS airports UNWIND range(1, 1049) AS i
WITH airports[(i - 1) / 3] AS a, airports[i] AS b CREATE (a)-[:ROUTE]->(b)
"""


def test_returned_nodes_are_connected_counted_and_fit_a_laptop(db, window) -> None:
    db.execute(AIRPORTS)
    page = window("console")
    page.set_viewport_size({"width": 1366, "height": 768})
    run(page, "MATCH (n:Airport) WHERE n.closed IS NULL RETURN n ORDER BY n.id")
    drawn, lines = page.locator(".drawn"), page.locator(".edges path")
    expect(drawn).to_contain_text("1,000 of 1,050 nodes drawn, with 999 relationships. To see others")
    expect(lines).to_have_count(999)
    expect(button(page, "A7")).to_be_visible()
    expect(page.locator(".problem")).to_contain_text("closed")
    box = page.get_by_role("group", name="The result as a graph").bounding_box()
    assert 700 < box["y"] + box["height"] <= 768
    button(page, "Settings").click()
    page.get_by_role("checkbox", name="Connect").uncheck()
    expect(lines).to_have_count(0)

    run(page, "MATCH (n:Airport) WHERE n.id < 4 OPTIONAL MATCH (n)-[r]->({id: 1}) RETURN n, r")
    expect(lines).to_have_count(1)
    button(page, "Settings").click()
    page.get_by_role("checkbox", name="Connect").check()
    expect(lines).to_have_count(3)


@pytest.mark.parametrize(
    ("properties", "key"),
    [
        ("id: i, country: 'SE', city: 'Town ' + i", "city"),
        ("id: randomUUID(), city: 'Town ' + i", "city"),
        ("name: 'main', path: 'file ' + i", "path"),
        ("id: i, country: 'SE'", "id"),
        ("code: 'A' + i, title: 'A title that is too long to be drawn ' + i", "title"),
    ],
)
def test_captions_tell_nodes_apart(ask, properties, key) -> None:
    for written in (properties, ", ".join(reversed(properties.split(", ")))):
        (result,) = ask("run", f"UNWIND range(1, 5) AS i CREATE (n:Thing {{{written}}}) RETURN n").json()["results"]
        assert {node["key"] for node in result["graph"]["nodes"]} == {key}


def test_a_graph_comes_from_more_rows_than_the_table_and_its_search_is_bounded(db, ask) -> None:
    db.execute("CREATE (a), (b) WITH a, b UNWIND range(1, 1200) AS i CREATE (a)-[:R {i: i}]->(b)")
    script = "MATCH p = ()-[r]->() RETURN {path: [p]} ORDER BY r.i; MATCH (n) RETURN n, range(1, 300000)"
    paths, lists = ask("run", script).json()["results"]
    assert len(paths["rows"]) == 1000
    assert [edge["properties"] for edge in paths["graph"]["edges"]] == [[["i", str(i)]] for i in range(1, 1201)]
    assert [(one["graph"]["rows"], one["graph"]["is_clipped"]) for one in (paths, lists)] == [(1200, False), (1, True)]


def test_nodes_become_columns_whose_headings_sort_and_the_address_holds_the_query(db, window, axe) -> None:
    db.execute("UNWIND [[9, 'b'], [10, '<i>'], [null, 'a']] AS row CREATE (:Item {size: row[0], name: row[1]})")
    page = window("console")
    run(page, "MATCH (n:Item) RETURN n")
    button(page, "Table").click()
    page.get_by_label("Properties as columns").check()
    rows = page.locator("tbody tr")
    for texts in (["9", "10", "null"], ["null", "10", "9"]):
        button(page, "n.size").click()
        expect(rows).to_contain_text(texts)
    button(page, "n.name").click()
    expect(rows).to_contain_text(["<i>", "a", "b"])
    axe(page)
    assert "query=MATCH" in page.url
    editor(page).fill("RETURN 1")
    page.wait_for_url(lambda url: "query=" not in url)


def test_values_are_ranked_as_order_by_sorts_them(ask) -> None:
    values = "[10, 9007199254740993, 9007199254740992, 9.5, null, 'a', date('2020-01-02'), [1], 10.0]"
    (column,) = ask("run", f"UNWIND {values} AS v RETURN v").json()["results"][0]["columns"]
    assert column["ranks"] == [4, 7, 6, 3, 8, 2, 1, 0, 4]


def test_a_chart_names_all_its_groups_and_labels_months_evenly(window) -> None:
    page = window("console")
    run(page, "UNWIND [2003, 2004] AS year UNWIND ['Cars', 'Ships'] AS line RETURN year, line, size(line) AS units")
    button(page, "Chart").click()
    expect(page.get_by_role("figure")).to_contain_text("units by year and line")
    expect(page.get_by_role("figure").get_by_role("listitem").last).to_contain_text("2004, Ships")
    run(page, "UNWIND range(0, 28) AS i RETURN date('2003-01-01') + duration({months: i}) AS month, i")
    expect(page.get_by_role("figure")).to_have_count(0)
    button(page, "Chart").click()
    expect(page.locator(".axis.along span").nth(2)).to_be_visible()
    months = [12 * int(text[:4]) + int(text[5:7]) for text in page.locator(".axis.along span").all_inner_texts()]
    assert len({later - earlier for earlier, later in pairwise(months)}) == 1


def test_the_panel_of_an_expanded_hub_covers_no_node_and_shows_its_counts(db, window) -> None:
    db.execute("CREATE (h:Hub {name: 'hub'}) FOREACH (i IN range(1, 40) | CREATE (h)-[:HAS_A_VERY_LONG_TYPE_NAME]->())")
    page = window("console")
    run(page, "MATCH (h:Hub) RETURN h")
    button(page, "Graph").click()
    button(page, "hub").click()
    button(page, "Show more").click()
    expect(page.locator(".node")).to_have_count(26)
    panel = page.get_by_role("group", name="Chosen node")
    assert max(centre(node)[0] for node in page.locator(".node").all()) < panel.bounding_box()["x"]
    assert panel.locator(".kinds").evaluate("list => list.scrollWidth <= list.clientWidth")


ENDLESS = "UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b WITH a, b WHERE a * b < -rand()"


def test_a_drawing_explores_the_database_and_the_moment_of_its_result(tmp_path, context, axe) -> None:
    with several(tmp_path, "hr", "shop", token="secret") as served:

        def execute(query: str) -> None:
            assert served.request("POST", "/query", {"query": query}, {"Authorization": "Bearer secret"}).status == 200

        execute("USE hr CREATE (:Person {name: 'Ada'})-[:KNOWS]->(:Person {name: 'Bo'})")
        execute("USE shop CREATE (:Person {name: 'Eve'})-[:MANAGES]->(:Person {name: 'Finn'})")
        page = context.new_page()
        page.goto(f"{served.http_url}/db/shop/?token=secret#/console")
        nodes = page.locator(".node")
        run(page, "USE hr MATCH ()-[r]->() RETURN r")
        expect(nodes).to_have_text(["Ada", "Bo"])
        button(page, "Plan").click()
        button(page, "Run and measure").click()
        expect(page.get_by_role("columnheader", name="Rows found")).to_be_visible()

        run(page, "USE hr AS OF datetime() MATCH (n {name: 'Ada'}) RETURN n")
        expect(page.get_by_role("cell", name="(:Person {name: 'Ada'})")).to_be_visible()
        execute("USE hr MATCH (a {name: 'Ada'})-->(b) DETACH DELETE b CREATE (a)-[:HIRED]->(:Person {name: 'Cy'})")
        button(page, "Graph").click()
        expect(page.get_by_text("reads the database hr as it was then")).to_be_visible()
        button(page, "Ada").press("Enter")
        expect(nodes).to_have_text(["Ada", "Bo"])
        expect(page.locator(".kinds")).to_have_text("KNOWS, outgoing: 1 of 1")
        axe(page)

        run(page, "CALL db.schema.visualization()")
        button(page, "Person").press("Enter")
        expect(page.get_by_role("group", name="Chosen node")).to_contain_text("This node is virtual")

        run(page, "CREATE ROLE clerk")
        expect(page.get_by_text("Done.", exact=True)).to_be_visible()
        run(page, "SHOW ROLES")
        expect(page.get_by_role("cell", name="clerk")).to_be_visible()
        button(page, "Plan").click()
        expect(page.get_by_text("has no plan")).to_be_visible()
        page.close()


def test_a_script_runs_once_for_a_gesture_keeps_its_result_and_tells_how_far_it_got(db, window, axe) -> None:
    page = window("console")
    editor(page).fill("CREATE (:Dbl)")
    for clicks in (1, 2):  # the second click of a double click, after a quick answer
        button(page, "Run Ctrl Enter").hover()
        page.mouse.down(click_count=clicks)
        page.mouse.up(click_count=clicks)
        expect(button(page, "Dbl 1")).to_be_visible()
        settle(page)
    page.keyboard.down("Control")
    for _ in range(2):
        page.keyboard.down("Enter")
        expect(button(page, "Dbl 2")).to_be_visible()
        settle(page)
    page.keyboard.up("Enter")
    page.keyboard.up("Control")
    assert db.execute("MATCH (n:Dbl) RETURN count(n)").value() == 2
    page.get_by_role("main").press("z")
    expect(page.get_by_text("cannot be undone. It was: A statement in the console.")).to_be_visible()

    run(page, f"CREATE (:First); {ENDLESS} CREATE (:Never); CREATE (:Last)")
    until(page, lambda: "First" in db.execute("CALL db.labels()").column("label"))
    button(page, "Dbl 2").click()
    expect(page.get_by_text("A statement is still running.")).to_be_visible()
    expect(editor(page)).to_contain_text("First")
    editor(page).fill("RETURN 'next'")
    button(page, "Cancel Esc").click()
    expect(page.get_by_text("1 of 3 statements finished.")).to_be_visible()
    expect(page.get_by_text("Result of CREATE (:First)")).to_be_visible()
    expect(page.locator(".answer")).to_contain_text(["nodes created: 1"])
    assert db.execute("CALL db.labels()").column("label") == ["Dbl", "First"]
    axe(page)

    button(page, "Save").click()
    button(page, "Saved").click()
    button(page, "Remove").click()
    expect(page.get_by_role("button", name="RETURN 'next'")).to_be_hidden()
    button(page, "Undo").click()
    expect(page.get_by_role("button", name="RETURN 'next'")).to_be_visible()


def test_an_export_follows_the_table_and_it_and_a_measurement_can_be_cancelled(db, window, axe) -> None:
    db.execute("CREATE (:Item {size: 1, name: ''}), (:Item {size: 2})")
    page = window("console")
    # It is quick until the graph has a `Slow` node.
    slow = f"COUNT {{ MATCH (s:Slow) {ENDLESS.replace('100000', 's.n')} RETURN a }}"
    run(page, f"MATCH (n:Item) WHERE {slow} = 0 RETURN n ORDER BY n.size")
    button(page, "Table").click()
    page.get_by_label("Properties as columns").check()
    with page.expect_download() as download:
        button(page, "Export CSV").click()
    rows = csv.DictReader(download.value.path().read_text("utf-8-sig").splitlines(), quoting=csv.QUOTE_STRINGS)
    assert list(rows) == [{"n.size": 1, "n.name": ""}, {"n.size": 2, "n.name": None}]

    db.execute("CREATE (:Slow {n: 100000})")
    button(page, "Export JSON").click()
    expect(page.get_by_text("Exporting 2 rows…")).to_be_visible()
    axe(page)
    button(page, "Cancel").click()
    expect(page.get_by_text("The export was cancelled.")).to_be_visible()
    button(page, "Plan").click()
    button(page, "Run and measure").click()
    button(page, "Cancel").click()
    expect(button(page, "Run and measure")).to_be_visible()


def test_a_drawing_outlives_other_tabs_and_hides_what_was_opened_from_a_neighbour(db, window) -> None:
    db.execute("CREATE ({name: 'Ada'})-[:R]->({name: 'Bo'})-[:R]->({name: 'Cy'})")
    page = window("console")
    nodes = page.locator(".node")
    run(page, "MATCH (n {name: 'Ada'}) RETURN n")
    button(page, "Graph").click()
    button(page, "Ada").press("Enter")
    button(page, "Bo").press("Enter")
    expect(nodes).to_have_count(3)
    drag(page, button(page, "Bo"), 40, 40)
    place = centre(button(page, "Bo"))
    button(page, "Table").click()
    expect(nodes.first).to_be_hidden()
    page.evaluate("new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))")
    button(page, "Graph").click()
    assert centre(button(page, "Bo")) == pytest.approx(place, abs=1)
    button(page, "Ada").press("Space")
    button(page, "Hide what it opened").click()
    expect(nodes).to_have_text(["Ada"])


def test_a_script_says_whether_it_has_written(db, ask) -> None:
    for text, has_written in (
        ("RETURN 1", False),
        ("MATCH (n:Nobody) DELETE n", False),
        ("EXPLAIN CREATE ROLE clerk", False),
        ("USE system EXPLAIN CREATE ROLE clerk", False),
        ("CREATE (n) RETURN 1 / 0", False),
        ("CREATE INDEX FOR (n:Item) ON (n.size)", True),
        ("CREATE (); RETURN oops", True),
        ("UNWIND [1, 0] AS i CALL (i) { CREATE ({n: 1 / i}) } IN TRANSACTIONS OF 1 ROWS", True),
        ("CALL memory.store('The ferry leaves at nine')", True),
        ("CALL memory.recall('ferry')", False),
    ):
        assert ask("run", text).json()["may_have_written"] == has_written, text
    assert ask("csv", "UNWIND [null, ''] AS v RETURN v").text() == '"v"\r\n\r\n""\r\n'


def test_a_write_that_is_cancelled_after_its_commit_is_reported_as_done(ask, monkeypatch) -> None:
    def cancelled() -> None:
        raise Cancelled("The statement was cancelled.")

    monkeypatch.setattr(console_results, "check_cancelled", cancelled)
    answer = ask("run", "CREATE (n) RETURN n; RETURN 1").json()
    assert [result["summary"]["counters"] for result in answer["results"]] == [{"nodes_created": 1}]
    assert len(answer["problems"]) == 1
