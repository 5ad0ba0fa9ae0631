"""Cases that need a graph of their own: merging, reconnecting, filters with odd names, and trees."""

import pytest

from memoradb.core.errors import ArgumentError, EntityNotFound, LimitError


def rows(db, text, **parameters):
    return [tuple(row) for row in db.execute(text, parameters).rows]


def links(db):
    """Return each relationship as the name of its start, its type and the name of its end."""
    return sorted(text for (text,) in rows(db, "MATCH (a)-[r]->(b) RETURN a.name + ' ' + type(r) + ' ' + b.name"))


# --- merging

MERGE = "MATCH (a:A), (b:B) CALL apoc.refactor.mergeNodes([a, b], $config) YIELD node FINISH"


@pytest.mark.parametrize(
    ("config", "types"),
    [
        ({}, "BETWEEN BETWEEN FIRST FIRST SECOND"),
        ({"produceSelfRel": False}, "BETWEEN BETWEEN FIRST FIRST"),
        ({"mergeRels": True}, "BETWEEN FIRST FIRST SECOND"),
        ({"mergeRels": "true", "preserveExistingSelfRels": False}, "BETWEEN FIRST SECOND"),
        ({"mergeRels": True, "produceSelfRel": False}, "FIRST FIRST"),
        ({"mergeRels": True, "produceSelfRel": False, "preserveExistingSelfRels": False}, ""),
    ],
)
def test_the_options_of_merging_choose_the_loops_that_stay(db, config, types):
    db.execute("CREATE (a:A)-[:FIRST]->(a)-[:FIRST]->(a)-[:BETWEEN]->(b:B)-[:SECOND]->(b)<-[:BETWEEN]-(a)")
    db.execute(MERGE, {"config": config})
    assert rows(db, "MATCH (a)-[r]->(a) RETURN type(r) ORDER BY type(r)") == [(name,) for name in types.split()]


@pytest.mark.parametrize(
    ("rules", "of_node", "of_relationship"),
    [
        (None, 2, [1, 2]),
        ({}, 2, 2),
        ({"other": "discard"}, 2, 2),
        ({".*": "discard"}, 1, 1),
        ({".*": "discard", "s.*": "combine"}, [1, 2], [1, 2]),
    ],
)
def test_properties_are_merged_by_the_closest_rule(db, rules, of_node, of_relationship):
    db.execute("CREATE (:A {size: 1})-[:R {size: 1}]->()<-[:R {size: 2}]-(:B {size: 2})")
    db.execute(MERGE, {"config": {"mergeRels": True, "properties": rules}})
    assert rows(db, "MATCH (a)-[r]->() RETURN a.size, r.size") == [(of_node, of_relationship)]


def test_a_node_keeps_a_copied_property_that_differs_from_that_of_its_category(db):
    db.execute(
        "UNWIND [[1, 'x'], [2, 'x'], [3, 'y']] AS row CREATE (:A {id: row[0], kind: 'k', code: row[1], name: 'n'})"
    )
    db.execute("MATCH (a:A {id: 1}) CREATE (a)-[:IS]->(:Kind {name: 'k'})")
    db.execute("CALL apoc.refactor.categorize('kind', 'IS', true, 'Kind', 'name', ['code', 'name'], 1)")
    found = rows(db, "MATCH (a:A)-[:IS]->(kind) RETURN a.code, a.name, kind.code ORDER BY a.id")
    assert found == [(None, "n", "x"), (None, "n", "x"), ("y", "n", "x")]


# --- reconnecting


@pytest.mark.parametrize(
    ("pattern", "unwanted", "returned", "left"),
    [
        ("(a)-[:R]->(b)-[:S]->(c)", "b, outside", [], ["a R b", "b S c"]),
        ("(a)-[:R]->(b)-[:S]->(c)", "a", [(["b", "c"], ["S"])], ["b S c"]),
        ("(a)<-[:R]-(b)<-[:S]-(c)", "b", [(["a", "c"], ["S"])], ["c S a"]),
        ("(a)-[:R]->(b)<-[:S]-(c)", "b", [(["a", "c"], [])], []),
        ("(a)-[:R]->(b)-[:S]->(c)-[:T]->(a)", "a", [(["b", "c"], ["S", "T"])], ["b S c", "c T b"]),
        ("(a)-[:R]->(b)-[:S]->(b)-[:T]->(c)", "b, b", [(["a", "c"], ["R"])], ["a R c"]),
        ("(a)-[:R]->(b)-[:S]->(c)-[:T]->(outside)", "c, b", [(["a", "outside"], ["R"])], ["a R outside"]),
    ],
)
def test_neighbours_are_joined_where_a_path_runs_through_a_deleted_node(db, pattern, unwanted, returned, left):
    text = f"""CREATE (a {{name: 'a'}}), (b {{name: 'b'}}), (c {{name: 'c'}}), (outside {{name: 'outside'}})
        CREATE path = {pattern} WITH *
        CALL apoc.refactor.deleteAndReconnect(path, [{unwanted}]) YIELD nodes, relationships
        RETURN [n IN nodes | n.name], [r IN relationships | type(r)]"""
    assert rows(db, text) == returned
    assert links(db) == left


def test_a_path_that_an_earlier_row_has_changed_is_refused(db):
    with pytest.raises(EntityNotFound):
        db.execute(
            "CREATE first = ()-[:R]->(b)-[:R]->(c) CREATE (c)-[:R]->() WITH * MATCH second = (b)-->(c)-->() "
            "UNWIND [[first, b], [second, c]] AS row "
            "CALL apoc.refactor.deleteAndReconnect(row[0], [row[1]]) YIELD nodes FINISH"
        )


# --- filters

ODD_NAMES = """CREATE (s:Start), (s)-[:`a:b`]->(:`x:y` {name: 'colon'}), (s)-[:`a|b`]->(:x:y {name: 'two'}),
    (s)-[:`a<b`]->(:`x:y`:`p,q` {name: 'comma'}), (s)-[:`a,b`]->(:`x|y` {name: 'bar'})"""


@pytest.mark.parametrize(
    ("option", "text", "names"),
    [
        ("labelFilter", r"x\:y", "colon comma"),
        ("labelFilter", "x:y", "two"),
        ("labelFilter", r"-x\:y", "bar two"),
        ("labelFilter", r"/x\:y:`p,q`|>`x|y`", "bar comma"),
        ("labelFilter", "`x:y`,", "colon comma"),
        ("relationshipFilter", "`a:b`>|`a|b`", "colon two"),
        ("relationshipFilter", r"a\:b>", "colon"),
        ("relationshipFilter", ":`a<b`>|", "comma"),
        ("relationshipFilter", "`a,b`", "bar"),
        ("sequence", r"Start, `a<b`>|`a|b`>, x\:y", "comma"),
    ],
)
def test_a_filter_may_have_quoted_and_escaped_names(db, option, text, names):
    db.execute(ODD_NAMES)
    search = "MATCH (s:Start) CALL apoc.path.subgraphNodes(s, $config) YIELD node RETURN node.name ORDER BY node.name"
    assert rows(db, search, config={option: text, "minLevel": 1}) == [(name,) for name in names.split()]


def test_the_functions_of_a_node_read_quoted_types(db):
    db.execute(ODD_NAMES)
    text = "MATCH (s:Start) RETURN apoc.node.degree(s, $types), apoc.node.relationships.exist(s, $types)"
    assert rows(db, text, types="`a|b`>|`a<b`") == [(2, {"a|b>": True, "a<b": True})]


# --- trees


def outline(tree):
    """Write a tree as its name, with its children in brackets."""
    return tree["name"] + (f"({' '.join(map(outline, tree['r']))})" if "r" in tree else "")


def trees(db, name, patterns, config=None):
    """Return the trees of some paths in the graph a -> b -> c -> a, a -> d -> c."""
    db.execute(
        "CREATE (a {name: 'a'})-[:R]->({name: 'b'})-[:R]->(c {name: 'c'})-[:R]->(a)-[:R]->({name: 'd'})-[:R]->(c)"
    )
    nodes = ", ".join(f"({node} {{name: '{node}'}})" for node in "abcd")
    matches = " ".join(f"MATCH p{i} = {pattern}" for i, pattern in enumerate(patterns))
    paths = ", ".join(f"p{i}" for i in range(len(patterns)))
    text = f"MATCH {nodes} {matches} CALL apoc.{name}([{paths}], true, $config) YIELD value RETURN value"
    return [outline(tree) for (tree,) in rows(db, text, config=config)]


@pytest.mark.parametrize(
    ("patterns", "along_paths", "along_relationships"),
    [
        (["(a)-->(b)", "(b)<--(a)"], ["a(b(a))", "b(a)"], ["a(b)"]),
        (["(b)<--(a)"], ["b(a)"], ["a(b)"]),
        (["(a)-->(b)", "(b)-->(c)"], ["a(b(c))", "b(c)"], ["a(b(c))"]),
        (["(a)-->(b)-->(c)-->(a)"], ["a(b(c(a)))"], ["a(b(c(a)))"]),
        (["(b)-->(c)<--(d)"], ["b(c(d))"], ["b(c)", "d(c)"]),
        (["(b)", "(d)", "(a)-->(b)"], ["b", "d", "a(b)"], ["a(b)", "d"]),
        (["(a)-->(b)-->(c)", "(a)-->(d)-->(c)-->(a)"], ["a(d(c(a)) b(c))"], ["a(d(c(a)) b(c))"]),
    ],
)
@pytest.mark.parametrize("name", ["convert.toTree", "paths.toJsonTree"])
def test_a_tree_follows_the_paths_or_the_relationships(db, name, patterns, along_paths, along_relationships):
    assert trees(db, name, patterns) == (along_paths if name == "convert.toTree" else along_relationships)


@pytest.mark.parametrize("name", ["convert.toTree", "paths.toJsonTree"])
@pytest.mark.parametrize(("config", "expected"), [({}, "a(d(c) b)"), ({"sortPaths": False}, "a(b d(c))")])
def test_longer_paths_come_first_unless_sorting_is_off(db, name, config, expected):
    assert trees(db, name, ["(a)-->(b)", "(a)-->(d)-->(c)"], config) == [expected]


def test_keys_to_keep_and_keys_to_drop_do_not_mix(db):
    with pytest.raises(ArgumentError, match="minus sign"):
        trees(db, "convert.toTree", ["(a)"], {"rels": {"r": ["-x", "y"]}})


def test_single_relationships_cannot_nest_a_tree_without_limit(db):
    db.execute("UNWIND range(1, 60) AS i CREATE (n {i: i}) WITH collect(n) AS chain CALL apoc.nodes.link(chain, 'R')")
    paths = "MATCH p = (n)-->() WITH p ORDER BY n.i WITH collect(p) AS paths"
    assert rows(db, f"{paths} CALL apoc.convert.toTree(paths) YIELD value RETURN count(*)") == [(59,)]
    with pytest.raises(LimitError, match="nested deeper"):
        db.execute(f"{paths} CALL apoc.paths.toJsonTree(paths) YIELD value RETURN value")
