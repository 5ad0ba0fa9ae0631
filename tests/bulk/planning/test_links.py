"""Ordinary tables and the headers of other databases form a graph."""

import pytest

from memoradb.core.errors import ArgumentError, ConfigurationError

PEOPLE = "name,id,boss,city_id\nAna,1,,2\nBo,2,1,\n"
CITIES = "id,name\n1,Ystad\n2,Lund\n"


@pytest.fixture
def put(tmp_path):
    def write(text):
        path = tmp_path / f"{len(list(tmp_path.iterdir()))}.csv"
        path.write_text(text)
        return path

    return write


@pytest.fixture(params=["csv", "tables"])
def load(request, db, put):
    """Import texts as CSV files or as Arrow tables."""
    read = str if request.param == "csv" else pytest.importorskip("pyarrow.csv").read_csv

    def run(nodes, relationships=None, **options):
        nodes, relationships = ({k: read(put(v)) for k, v in texts.items()} for texts in (nodes, relationships or {}))
        return getattr(db, f"import_{request.param}")(nodes=nodes, relationships=relationships, **options)

    return run


def edges(db):
    return sorted(db.execute("MATCH (a)-[r]->(b) RETURN a.name, type(r), b.name").rows)


@pytest.mark.parametrize(
    ("text", "options"),
    [
        ("b,a\n2,1\n", {"source": "a", "target": "b"}),
        ("b,a\nBo,Ana\n", {"source": "2", "target": "R=1:Person", "key": "name"}),
        ("Target,Source\n2.0,1.0\n", {}),
        ("node_id_start,node_id_end\n1,2\n", {}),
        ("Person1Id,Person2Id\n1,2\n", {}),
        (":START_ID,:END_ID\n1,2\n", {}),
    ],
)
def test_the_ends_of_plain_relationships(db, load, text, options):
    load({"Person": PEOPLE}, {"R": text}, **options)
    assert edges(db) == [("Ana", "R", "Bo")]


def test_unknown_or_ambiguous_ends_are_refused_before_anything_is_loaded(db, load):
    nodes, lives = {"Person": PEOPLE, "City": CITIES}, {"IN": "a,b\n1,2\n"}
    with pytest.raises(ArgumentError, match=r"found `a`, `b`.\n.*with `source` and `target`"):
        load(nodes, lives)
    with pytest.raises(ArgumentError, match="Person or City"):
        load(nodes, lives, source="a", target="b")
    assert db.execute("MATCH (n) RETURN count(*)").value() == 0
    load(nodes, lives | {"OF": "city_id,person_id\n1,2\n"}, source="IN=a:Person", target="IN=b:City")
    assert edges(db) == [("Ana", "IN", "Lund"), ("Ystad", "OF", "Bo")]


def test_both_ends_may_have_one_name_as_in_ldbc(db, put):
    db.import_csv(nodes={"Person": put(PEOPLE)}, relationships={"R": put("Person.id|Person.id\n1|2\n")})
    assert edges(db) == [("Ana", "R", "Bo")]


def test_distinct_ids_need_no_label(db, load):
    load({"Person": PEOPLE, "City": "name\nLund\n"}, {"": "from,to,type\n1,Lund,IN\n"})
    assert edges(db) == [("Ana", "IN", "Lund")]


def test_foreign_keys(db, load):
    keys = ["UNDER=Person.boss:Person", "IN=Person.city_id:City"]
    done = load({"Person": PEOPLE + "Twin,2,2,1\nCy,3,9,\n", "City": CITIES}, foreign_keys=keys, bad_tolerance=2)
    assert edges(db) == [("Ana", "IN", "Lund"), ("Bo", "UNDER", "Ana")]
    assert "there already" in done.reasons[0] and "no node '9'" in "".join(done.notes)


def test_a_match_may_be_written_as_in_the_command(db, load):
    load({"Person": PEOPLE})
    load({}, {"R": "from,to\n1,2\n"}, match={"P": "Person.id"})
    assert edges(db) == [("Ana", "R", "Bo")]
    with pytest.raises(ConfigurationError, match=r"LABEL\.PROPERTY"):
        load({}, {"R": "from,to\n1,2\n"}, match={"P": "id"})


@pytest.mark.parametrize(
    ("nodes", "relationships"),
    [
        ('_id,_labels,name,w,_start,_end,_type,w\n0,:P:Q,Ana,"",,,,\n1,:P,Bo,x,,,,\n,,,,"0","1",R,"5"\n', None),
        ("~id,~label,name:String(single),w:Bool\n0,P;Q,Ana,\n1,P,Bo,true\n", "~id,~from,~to,~label,w:Int\ne,0,1,R,5\n"),
        ("name:ID(S){label:P},:LABEL\nAna,Q\nBo,\n", ":ID,:START_ID(S),:END_ID(S),:TYPE,w:int\ne,Ana,Bo,R,5\n"),
    ],
    ids=["APOC", "Neptune", "Neo4j"],
)
def test_the_headers_of_other_databases(db, put, reader, nodes, relationships):
    assert db.import_csv(nodes=put(nodes), relationships=relationships and put(relationships)).nodes == 2
    found = db.execute("MATCH (a:P:Q)-[r:R]->(b:P) RETURN properties(a), properties(r), b.name").rows
    assert found == [({"name": "Ana"}, {"w": 5}, "Bo")]


def test_a_suggested_foreign_key_reads_forwards_and_is_not_made(load):
    done = load({"Customers": "id,name\n1,Ana\n", "Orders": "id,customer_id\n7,1\n"})
    assert any("?  (:Orders)-[:HAS_CUSTOMER]->(:Customers)" in note for note in done.notes) and not done.relationships


def test_a_colon_without_a_known_type_is_part_of_a_plain_name(db, load):
    nodes = {"Shop": "name,addr:city,building:levels\nIca,Lund,2\n"}
    load(nodes, {"IN": "shop:name,addr:city\nIca,Lund\n"}, source="shop:name", target="addr:city:City")
    found = db.execute("MATCH (s:Shop)-[:IN]->(c:City) RETURN properties(s), c.id").rows
    assert found == [({"name": "Ica", "addr:city": "Lund", "building:levels": 2}, "Lund")]
