"""A lone table of edges creates its nodes, and a table that only resembles one stays nodes."""

import shlex
from datetime import date
from pathlib import Path

import pytest

from tests.cli.command import memoradb

CHAIN = [("Ada", "Bo"), ("Bo", "Cy")]


@pytest.fixture(autouse=True)
def in_tmp_path(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def edges(db):
    return sorted(db.execute("MATCH (a:Node)-->(b:Node) RETURN a.id, b.id").rows)


def saved(text, name="knows.csv"):
    Path(name).write_text(text)
    return name


@pytest.mark.parametrize("chain", [CHAIN, [(1, 2), (2, 3)], [("10.0.0.1", "007"), ("007", "May")]])
@pytest.mark.parametrize(
    "names", ["source,target", "FROM,TO", "origin,dest", "id_1,id_2", "NodeA,NodeB", "from stop,to stop", "srcId,dstId"]
)
def test_names_order_and_format_of_an_edge_list_do_not_matter(db, load, names, chain):
    start, end = names.split(",")
    done = load({"knows": f"note,{end},{start}\n" + "".join(f"x,{b},{a}\n" for a, b in chain)})
    assert done.nodes == 3 and edges(db) == sorted(chain)
    assert db.execute("MATCH ()-[r:KNOWS]->() RETURN DISTINCT properties(r)").value() == {"note": "x"}


@pytest.mark.parametrize(
    "form",
    [
        *("2024-03-0{}", "3/{}/24", "0{}.03.2024", "{} Mar 2024", "March {}", "2024-0{}", "{}. März 2024"),
        *("2024-03-0{}T10:00:00+01:00", "3/{}/2024 2:30 PM", "0{}:30", "199{}", "2024030{}", "170000000{}", "{}.5"),
    ],
)
def test_bookings_stay_nodes_however_their_dates_are_written(load, form):
    first, second, third = map(form.format, "123")
    done = load({"bookings": f"guest,from,to\nAda,{first},{second}\nBo,{second},{third}\nCy,{third},open\n"})
    assert (done.nodes, done.relationships) == (3, 0) and "hold dates" in "".join(done.notes)


def test_typed_dates_are_no_endpoints(db):
    days = [date(2024, 3, day) for day in (1, 2, 3)]
    pytest.importorskip("pandas").DataFrame({"from": days[:2], "to": days[1:]}).to_parquet("bookings.parquet")
    assert db.import_tables("bookings.parquet").relationships == 0


@pytest.mark.parametrize(
    "text",
    [
        "name,type1,type2\nAda,fire,ice\nBo,ice,fire\n",
        "q1,q2,q3\nyes,no,no\nno,yes,no\n",
        "age_from,age_to\n1,2\n2,3\n",
        "id,boss\n1,2\n2,2\n",
        "booking_no,from,to\n7,Ada,Bo\n8,Bo,Cy\n",
        "source,target\nAda,N/A\nN/A,Bo\n",
    ],
)
def test_shared_values_alone_make_no_edge_list(load, text):
    done = load({"things": text})
    assert (done.nodes, done.relationships) == (2, 0)


@pytest.mark.parametrize(
    "text",
    [
        "source,target,id\nAda,Bo,1\nBo,Cy,2\n",
        "source,target\nAda,Bo\nAda,Cy\n",
        "start,end\n1,2\n2,3\n",
        "land_code,land,border_code\nSE,Sweden,NO\nNO,Norway,FI\n",
        "winner,loser\nAda,Bo\nBo,Cy\n",
        "1,2,0.5\n2,3,0.5\n",
        "Ada\tknows\tBo\nBo\tknows\tCy\n",
    ],
)
def test_an_ambiguous_table_names_the_option_that_settles_it(text):
    first = memoradb("import", saved(text), "--data", "first")
    is_doubtful = text.startswith("1,")
    assert "not like a header" in first.exception.message if is_doubtful else "and 0 relationships" in first.output
    report = first.exception.hint if is_doubtful else first.output
    (advice,) = (line.partition(", add ")[2] for line in report.splitlines() if ", add " in line)
    report = memoradb("import", "knows.csv", "--data", "second", *shlex.split(advice)).output
    assert "3 nodes and 2 relationships" in report


@pytest.mark.parametrize("empty", ["", '""', " "])
def test_a_row_with_an_empty_endpoint_is_reported_and_creates_no_node(db, reader, empty):
    done = db.import_csv(saved(f"source,target\nAda,Bo\nDi,{empty}\n{empty},Ed\nBo,Cy\n"), bad_tolerance=2)
    assert done.nodes == 3 and edges(db) == CHAIN
    assert done.reasons == ("knows.csv:3: the end is missing", "knows.csv:4: the start is missing")


def test_the_floats_that_pandas_writes_beside_a_missing_endpoint_are_ids(db):
    db.import_csv(saved("from,to\n1,2.0\n2,3.0\n4,\n"), bad_tolerance=1)
    db.import_jsonl(saved('{"from": [1, 2, 4], "to": [2.0, 3.0, NaN]}', "knows.json"), bad_tolerance=1, append=True)
    assert edges(db) == [(1, 2), (1, 2), (2, 3), (2, 3)] and db.execute("MATCH (n) RETURN count(*)").value() == 6


def test_edge_lists_share_their_nodes_and_a_later_one_can_match_them(db, load):
    assert load({"knows": "source,target\n1,2\n2,3\n", "likes": "from,to\n3,2\n2,1\n"}).nodes == 3
    assert db.import_csv(saved("id_1,id_2\n1,3\n3,1\n"), match={"Node": "Node.id"}).nodes == 0
    assert len(edges(db)) == 6


def test_the_options_name_the_labels_and_the_property(db, load):
    load({"rated": "who,what\n1,1\n"}, source="who:User", target="what:Film", id_property="no")
    assert db.execute("MATCH (a:User)-[:RATED]->(b:Film) RETURN a.no, b.no, a = b").rows == [(1, 1, False)]


def test_relationships_without_a_type_are_named_after_their_file(db):
    db.import_csv(relationships=saved("source,target\n1,2\n"), guess_types=False)
    assert db.execute("MATCH (a)-[:KNOWS]->(b) RETURN a.id, b.id").rows == [("1", "2")]


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("web.txt", "1 2\n2 3\n"),
        ("web.txt", "# Pages, links and more\n# Nodes: 3\n# FromNodeId\tToNodeId\n1\t2\n2\t3"),
        ("web.txt", "% asym unweighted\n1\t2\n2\t3\n"),
        ("web.txt", "# Directed, weighted\n1 2 5\n2 3 1.5E+03\n"),
        ("web.edges", "1 2 {}\n2 3 {}\n"),
        ("edges.csv", "1.0,2.0\n2.0,3.0\n"),
        ("web_edges.csv", "1,2,0.5\n2,3,1\n"),
    ],
)
def test_an_edge_list_without_a_header_keeps_its_first_row(db, reader, name, text):
    db.import_csv(saved(text, name))
    assert edges(db) == [(1, 2), (2, 3)]


@pytest.mark.parametrize("text", ["node1,node2\nnode2,node3\n", "source,target\nsource,a\na,target\n"])
def test_nodes_that_are_named_like_columns_neither_add_nor_lose_an_edge(db, text):
    assert db.import_csv(saved(text, "edges.csv")).relationships == 2


def test_the_one_shared_value_may_come_last(db, load):
    rows = "".join(f"a{number},b{number}\n" for number in range(1_500))
    assert load({"knows": f"source,target\n{rows}b0,c\n"}).nodes == 3_001


@pytest.mark.parametrize("parts", range(1, 7))
def test_an_interrupted_edge_list_resumes_without_doubling(db, monkeypatch, parts):
    monkeypatch.setattr("memoradb.bulk.files.text_blocks.BLOCK_BYTES", 16)
    monkeypatch.setattr("memoradb.bulk.readers.arrow.tables.PART_ROWS", 3)
    chain = [(f"n{number}", f"n{number + 1}") for number in range(9)]
    path, reports = saved("source,target\n" + "".join(f"{a},{b}\n" for a, b in chain)), []

    def interrupt(*report):
        reports.append(report)
        if len(reports) == parts:
            raise InterruptedError

    with pytest.raises(InterruptedError):
        db.import_csv(path, progress=interrupt)
    assert db.import_csv(path, resume=True).nodes == 10 and edges(db) == chain


@pytest.mark.parametrize("line", ["{0}\t{1}\t{2}\n", "{0} {1} {2}\n", "{0},{2},{1}\n"])
@pytest.mark.parametrize(("argument", "name"), [("relationships", "facts.txt"), ("directory", "edges.txt")])
def test_triples_need_no_header(db, line, argument, name):
    triples = [("Ada", "knows", "Bo"), ("Bo", "knows", "Cy"), ("Cy", "likes", "Ada"), ("Di", "likes", "Bo")]
    db.import_csv(**{argument: saved("".join(line.format(*triple) for triple in triples), name)})
    assert sorted(db.execute("MATCH (a)-[r]->(b) RETURN a.id, type(r), b.id").rows) == triples


def test_a_header_with_a_column_of_types_is_no_triple(db):
    assert db.import_csv(saved("a,b,type\na,b,X\nb,c,X\n", "edges.csv")).relationships == 2


def test_a_first_line_that_may_be_a_triple_is_not_advised_as_column_names():
    error = memoradb("import", "--relationships", saved("Ada,knows,Bo\nCy,likes,Di\n")).exception
    assert "put a header line before it" in str(error) and '"Ada"' not in str(error)


@pytest.mark.parametrize("name", ["regions.csv", "links.csv"])
@pytest.mark.parametrize("row", ["Indonesia,Asia,ID", "Peru,Group,PE"])
def test_a_header_of_which_one_name_recurs_is_no_triple(db, name, row):
    done = db.import_csv(saved(f"Country,Group,ID\nAngola,Africa,AO\n{row}\n", name))
    assert (done.nodes, done.relationships) == (2, 0) and "edge list without one" not in str(done.notes)


def test_relationships_keep_a_header_of_which_one_name_recurs(db):
    nodes = {"User": saved("id\nAda\nBo\n", "users.csv"), "Team": saved("id\nred\n", "teams.csv")}
    db.import_csv(nodes=nodes, relationships={"IN": saved("user,team,role\nAda,red,admin\nBo,red,user\n")})
    assert sorted(db.execute("MATCH (:User)-[r:IN]->(:Team) RETURN r.role").rows) == [("admin",), ("user",)]


def test_one_recurring_value_shows_triples_where_a_header_would_give_no_type(db):
    db.import_csv(relationships=saved("Ada,knows,Bo\nCy,knows,Di\n"))
    assert edges(db) == [("Ada", "Bo"), ("Cy", "Di")]
