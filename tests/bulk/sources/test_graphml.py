"""GraphML: keys with types, labels as Neo4j and APOC write them, streams, and no entities."""

import gzip

import pytest

from memoradb.bulk.sources import graphml
from memoradb.core import limits
from memoradb.core.errors import ArgumentError, LimitError, TooManyBadRows

APOC = """<?xml version="1.0" encoding="UTF-8"?>
<graphml xmlns="http://graphml.graphdrawing.org/xmlns">
<key id="born" for="node" attr.name="born" attr.type="string"/>
<key id="kids" for="node" attr.name="kids" attr.type="string" attr.list="string"/>
<key id="age" for="node" attr.name="age" attr.type="long"/>
<key id="labels" for="node" attr.name="labels" attr.type="string"/>
<key id="label" for="edge" attr.name="label" attr.type="string"/>
<key id="w" for="edge" attr.name="w" attr.type="double"><default>0.5</default></key>
<graph id="G" edgedefault="directed">
<edge id="e0" source="n0" target="n1" label="KNOWS"><data key="label">KNOWS</data></edge>
<node id="n0" labels=":User:Admin"><data key="labels">:User:Admin</data><data key="kids">["Sam","Anna &lt;3"]</data>
<data key="age">42</data><data key="born">2015-07-04</data></node>
<node id="n1" labels=":User"><data key="labels">:User</data></node>
</graph>
</graphml>
"""

GENERIC = """<graphml xmlns="http://graphml.graphdrawing.org/xmlns">
<key id="d0" for="node" attr.name="colour" attr.type="string"><default>yellow</default></key>
<key id="d1" for="all" attr.name="weight" attr.type="float"/>
<graph edgedefault="undirected">
<node id="a"><data key="d0">green</data><graph><node id="inner"/></graph></node>
<node id="b"><port name="p"/></node>
<edge source="a" target="b"><data key="d1">1.5</data></edge>
</graph></graphml>
"""


def a_file(tmp_path, text, name="g.graphml"):
    (tmp_path / name).write_text(text, "utf-8")
    return tmp_path / name


def wrapped(body, keys=""):
    return f'<graphml>{keys}<key id="n" for="node" attr.name="n" attr.type="int"/><graph>\n{body}\n</graph></graphml>'


def test_what_apoc_writes(db, tmp_path):
    done = db.import_graphml(a_file(tmp_path, APOC))
    assert (done.nodes, done.relationships) == (2, 1)
    a, r, b = db.execute("MATCH (a)-[r]->(b) RETURN a, r, b").rows[0]
    assert a.labels == ("User", "Admin") and b.labels == ("User",) and r.type == "KNOWS"
    assert a.properties == {"kids": ["Sam", "Anna <3"], "age": 42, "born": "2015-07-04"}
    assert r.properties == {"w": 0.5} and b.properties == {}


def test_what_others_write(db, tmp_path):
    (tmp_path / "g.graphml").write_bytes(gzip.compress(GENERIC.encode()))
    db.import_graphml(tmp_path / "g.graphml", id_property="id")
    rows = db.execute("MATCH (n) RETURN n.id, n.colour, labels(n) ORDER BY n.id").rows
    assert rows == [("a", "green", []), ("b", "yellow", []), ("inner", "yellow", [])]
    assert db.execute("MATCH (a)-[r]->(b) RETURN a.id, type(r), r.weight, b.id").rows == [("a", "RELATED", 1.5, "b")]


@pytest.mark.parametrize("saved_as", ["shift_jis", "utf-8", "utf-16"])
def test_a_declared_encoding_counts_unless_the_file_was_saved_again_as_unicode(db, tmp_path, saved_as):
    text = APOC.replace("UTF-8", "Shift_JIS").replace("2015-07-04", "東京")
    (tmp_path / "g.graphml").write_bytes(text.encode(saved_as))
    db.import_graphml(tmp_path / "g.graphml")
    assert db.execute("MATCH (n:Admin) RETURN n.born").value() == "東京"


def test_ids_are_those_of_one_file(db, tmp_path):
    files = [a_file(tmp_path, APOC, f"{i}.graphml") for i in range(2)]
    assert db.import_graphml(files).nodes == 4
    assert db.execute("MATCH (a)-[r]->(b) RETURN count(*)").value() == 2


def test_a_long_file_is_read_in_parts(db, tmp_path, monkeypatch):
    monkeypatch.setattr(graphml, "PART_ELEMENTS", 10)
    monkeypatch.setattr(graphml, "_CHUNK_BYTES", 100)
    nodes = "".join(f'<node id="{i}"><data key="n">{i}</data></node>\n' for i in range(95))
    edges = "".join(f'<edge source="{i}" target="{i // 2}"/>\n' for i in range(95))
    shares = []
    done = db.import_graphml(
        a_file(tmp_path, wrapped(nodes + edges)), progress=lambda what, share: shares.append((what, share))
    )
    assert (done.nodes, done.relationships) == (95, 95)
    assert db.execute("MATCH (n)-->(m) WHERE n.n / 2 = m.n RETURN count(*)").value() == 95
    assert len(shares) == 20 and shares[-1] == ("relationships", 1.0) and shares == sorted(shares, key=lambda s: s[1])


BOMB = """<!DOCTYPE graphml [<!ENTITY a "aaaaaaaaaa"><!ENTITY b "&a;&a;&a;&a;&a;&a;&a;&a;">]>
<graphml><graph><node id="&b;"/></graph></graphml>"""


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (BOMB, r"g\.graphml:1: the file declares the entity `a`"),
        ('<!DOCTYPE graphml [<!ENTITY x SYSTEM "file:///etc/passwd">]><graphml/>', "declares the entity `x`"),
        ('<!DOCTYPE graphml [<!ENTITY % x "y">]><graphml/>', "declares the entity `x`"),
        ("<graphml><graph>&x;</graph></graphml>", "g.graphml:1: not XML"),
        ("<graphml>\n<graph>\n<node></graphml>", r"g\.graphml:3: not XML \(column \d+\): mismatched tag"),
        ("<graphml>", "not XML"),
        ("", "not XML"),
        ("<html></html>", "not GraphML, for it begins with <html>"),
        ('<graphml><key id="a" attr.memql="colour"/></graphml>', "unknown type `colour`"),
        ('<graphml><key id="a" attr.type="int"><default>x</default></key></graphml>', "the default of the key `a`"),
    ],
)
def test_a_file_that_is_not_what_it_should_be(db, tmp_path, text, message):
    with pytest.raises(ArgumentError, match=message):
        db.import_graphml(a_file(tmp_path, text))
    assert db.execute("MATCH (n) RETURN count(*)").value() == 0


def test_a_damaged_compressed_file_is_said(db, tmp_path):
    packed = bytearray(gzip.compress(APOC.encode()))
    packed[10] = 0xFF  # the first byte of the compressed data
    (tmp_path / "g.graphml.gz").write_bytes(packed)
    with pytest.raises(ArgumentError, match="is damaged"):
        db.import_graphml(tmp_path / "g.graphml.gz")


def test_a_document_type_without_entities_is_no_harm(db, tmp_path):
    assert (
        db.import_graphml(a_file(tmp_path, "<!DOCTYPE graphml SYSTEM 'x.dtd'>" + wrapped('<node id="1"/>'))).nodes == 1
    )


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ('<node id="2"><data key="n">x</data></node>', "`n`: 'x' is not an integer"),
        ('<node id="2"><data key="?">x</data></node>', "there is no <key> `\\?`"),
        ('<node id="1"/>', "the id '1' is there already"),
        ('<edge source="1" target="7"/>', "there is no node '7'"),
        ('<edge source="1"/>', "the end is missing"),
        ('<node id="2" labels="[x"/>', "`labels`: "),
        ('<node id="2" labels="[1]"/>', "`labels`: not a JSON array of strings"),
        ("<hyperedge/>", "there are no relationships between more than two nodes"),
    ],
)
def test_an_element_that_is_bad_is_said_by_its_line(db, tmp_path, line, message):
    path = a_file(tmp_path, wrapped('<node id="1"/>\n' + line))
    with pytest.raises(TooManyBadRows, match=rf"g\.graphml:3: {message}"):
        db.import_graphml(path)
    assert db.import_graphml(path, bad_tolerance=1, resume=False).bad_rows == 1


def test_an_element_has_only_so_much_text(db, tmp_path, monkeypatch):
    monkeypatch.setattr(limits, "IMPORT_RECORD_BYTES_MAX", 100)
    monkeypatch.setattr(graphml, "_CHUNK_BYTES", 50)
    with pytest.raises(LimitError, match="more than 100 characters"):
        db.import_graphml(a_file(tmp_path, wrapped(f'<node id="1"><data key="n">{"1" * 500}</data></node>')))


def properties(db):
    return db.execute("MATCH (n) RETURN properties(n) AS p ORDER BY id(n)").column("p")


@pytest.mark.parametrize(("attributes", "key"), [({}, "id"), ({"id": 7}, "_id")])
def test_networkx_keeps_the_names_of_its_nodes(db, tmp_path, attributes, key):
    import networkx

    graph = networkx.Graph([("Ana", "n1")])
    graph.add_node("Ana", **attributes)
    networkx.write_graphml(graph, tmp_path / "g.graphml")
    assert db.import_graphml(tmp_path / "g.graphml").relationships == 1
    assert properties(db) == [{key: "Ana", **attributes}, {key: "n1"}]


def test_yed_gives_its_labels_and_no_markup(db, tmp_path):
    text = """<graphml xmlns:y="http://www.yworks.com/xml/graphml"><key id="d6" for="node" yfiles.type="nodegraphics"/>
    <key id="d9" for="edge" yfiles.type="edgegraphics"/><key id="d0" for="graph" attr.name="Description"/><graph>
    <node id="n0"><data key="d6"> <y:ShapeNode> <y:Geometry height="30.0"/><y:NodeLabel hasText="false"/>
      <y:NodeLabel>Ana<y:LabelModel> <y:Smart/> </y:LabelModel> </y:NodeLabel></y:ShapeNode></data>
      <graph><data key="d0">inner</data><node id="n0::n0"><data key="d6"> <y:ShapeNode/> </data></node></graph></node>
    <edge source="n0" target="n0::n0"><data key="d9"><y:Line><y:EdgeLabel>has</y:EdgeLabel></y:Line></data></edge>
    </graph><data key="d7"><y:Resources><node/></y:Resources></data></graphml>"""
    db.import_graphml(a_file(tmp_path, text))
    assert properties(db) == [{}, {"label": "Ana"}]
    assert db.execute("MATCH ()-[r]->() RETURN properties(r)").value() == {"label": "has"}


def test_descriptions_and_further_labels_are_kept(db, tmp_path):
    text = """<graphml xmlns:y="http://www.yworks.com/xml/graphml"><key id="desc"><desc>of a key</desc></key><graph>
    <node id="n0"><desc> keeps bees </desc><data key="d6"><y:ShapeNode><y:NodeLabel>Ana</y:NodeLabel>
      <y:NodeLabel>Lund</y:NodeLabel><y:NodeLabel>Ana</y:NodeLabel></y:ShapeNode></data>
      <graph><desc>of a graph</desc></graph></node>
    <edge source="n0" target="n0"><data key="desc">own</data><desc>a loop</desc></edge></graph></graphml>"""
    db.import_graphml(a_file(tmp_path, text))
    assert properties(db) == [{"label": "Ana", "other_labels": ["Lund"], "desc": "keeps bees"}]
    assert db.execute("MATCH ()-[r]->() RETURN properties(r)").value() == {"desc": "own", "_desc": "a loop"}


@pytest.mark.parametrize(
    ("type", "text", "value"),
    [
        ("int", "", "null"), ("double", "\n ", "null"), ("Integer", "\n 7\n", "7"), ("short", "7", "7"),
        ("boolean", "1", "true"), ("boolean", " 0 ", "false"), ("String", " a", "' a'"), ("colour", "red", "'red'"),
        ("date", "2020-01-02", "date('2020-01-02')"), ("string[]", '[a, "b, c"]', "['a', 'b, c']"),
        ("listinteger", "[1, 2]", "[1, 2]"), ("liststring", "[]", "[]"),
    ],
)  # fmt: skip
def test_the_types_of_gephi_and_igraph_as_values_and_defaults(db, tmp_path, type, text, value):
    keys = f'<key id="x" for="node" attr.type="{type}"><default>{text}</default></key><key id="x" for="edge"/>'
    db.import_graphml(a_file(tmp_path, wrapped(f'<node id="a"><data key="x">{text}</data></node><node id="b"/>', keys)))
    assert [node.get("x") for node in properties(db)] == [db.execute(f"RETURN {value}").value()] * 2
