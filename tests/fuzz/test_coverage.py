import re
from contextlib import closing

from memoradb.fuzz.coverage import CLAUSES, FORMS, OPERATORS, Coverage, functions
from memoradb.fuzz.examine import Tally, examine
from memoradb.fuzz.oracles.engine import Bench
from memoradb.fuzz.strategies.queries import Query
from memoradb.memql.syntax.parser import parse


def names(text):
    coverage = Coverage()
    coverage.note(parse(text))
    return set(coverage.counts)


def test_a_statement_counts_once_for_each_name():
    coverage = Coverage()
    coverage.note(parse("RETURN size('a') + size('b') AS x"))
    coverage.note_rules(["fold_constants"])
    assert coverage.counts["function", "size"] == 1
    assert coverage.counts["operator", "+"] == 1
    assert coverage.counts["rule", "fold_constants"] == 1


def test_patterns_are_seen_in_all_their_forms():
    found = names("MATCH p = (a:A|B {x: 1})<-[:R*1..2]-(b:!C), q = shortestPath((a)-[*]->(b)) RETURN p")
    wanted = {"named path", "property map", "variable length", "<-", "->", "|", "!", "shortestPath()"}
    assert {("form", form) for form in wanted} <= found


def test_clauses_are_seen():
    found = names("OPTIONAL MATCH (n) WHERE n.x > 1 WITH DISTINCT n ORDER BY n SKIP 1 LIMIT 2 DETACH DELETE n")
    wanted = {"OPTIONAL MATCH", "WHERE", "WITH", "DISTINCT", "ORDER BY", "SKIP", "LIMIT", "DETACH DELETE"}
    assert {("clause", clause) for clause in wanted} <= found


def test_the_table_names_everything_and_marks_what_is_rare():
    coverage = Coverage()
    coverage.note(parse("MATCH (n) RETURN n"))
    text = coverage.text(wanted=1)
    for name in (*CLAUSES, *OPERATORS, *FORMS, *functions()):
        assert name in text
    assert "MATCH 1," in text
    assert "UNION 0!" in text


def test_the_rules_and_operators_that_never_ran_are_named():
    tally = Tally()
    with closing(Bench("CREATE ({x: 1})")) as bench:
        examine(bench, Query("MATCH (n) RETURN n.x ORDER BY n.x LIMIT 1"), ("reference",), tally)
    named = set(re.findall(r"\w+", tally.coverage.never_ran()))
    assert {"unnest_apply", "shared_join", "SharedJoin", "Create"} <= named
    assert not {"order_by_limit_to_top", "Top", "NodeScan"} & named
