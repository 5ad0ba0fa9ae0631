"""In a set of tables, those whose ends are recognised are relationships, and the notes say how to link the others."""

import pytest

from memoradb.core.errors import ArgumentError, ConfigurationError

PEOPLE = "id,name\n1,Ana\n2,Bo\n3,Cy\n"
CITIES = "id,name\n1,Ystad\n2,Lund\n3,Graz\n"


def edges(db):
    return sorted(db.execute("MATCH (a)-[r]->(b) RETURN a.name, type(r), b.name").rows)


def said(done):
    return "\n".join(done.notes)


@pytest.mark.parametrize(
    ("tables", "edge"),
    [
        ({"edges": "Source,Target,Type,Id\n1,2,Directed,1\n"}, ("Ana", "EDGES", "Bo")),
        ({"edges": "from,to,type\n1,2,LIKES\n"}, ("Ana", "LIKES", "Bo")),
        ({"payments": "id,from,to,type\n1,1,2,cash\n"}, ("Ana", "PAYMENTS", "Bo")),
        ({"edges": "id_1,id_2\n1,2\n"}, ("Ana", "EDGES", "Bo")),
        ({"edges": "left,right\n1,2\n"}, ("Ana", "EDGES", "Bo")),
        ({"edges": "source,target\nAna,Bo\n"}, ("Ana", "EDGES", "Bo")),
        ({"routes": "km,Destination,Origin\n3,2,1\n"}, ("Ana", "ROUTES", "Bo")),
        ({"calls": "start_time,end_time,caller,callee\n2,3,1,2\n"}, ("Ana", "CALLS", "Bo")),
        ({"cities": "name\nLund\nGraz\n", "games": "home,away\nLund,Graz\n"}, ("Lund", "GAMES", "Graz")),
        ({"knows": "to_person_id,from_person_id\n2,1\n"}, ("Ana", "KNOWS", "Bo")),
        ({"cities": CITIES, "lives in": "person_id,city_id,from,to\n1,2,1999,2001\n"}, ("Ana", "LIVES_IN", "Lund")),
        ({"cities": "name\nLund\n", "visited": "source,target\n1,Lund\n"}, ("Ana", "VISITED", "Lund")),
    ],
)
def test_a_table_whose_ends_are_recognised_is_relationships(db, load, tables, edge):
    done = load({"people": PEOPLE} | tables)
    assert edges(db) == [edge] and done.nodes == 3 + tables.get("cities", "\n").count("\n") - 1


@pytest.mark.parametrize(
    ("tables", "note"),
    [
        ({"shifts": "start,end\n1,2\n"}, "(:People)-[:SHIFTS]->(:People)"),
        ({"knows": "a,b\n1,2\n"}, "(:People)-[:KNOWS]->(:People)"),
        ({"trips": "id,origin,destination\n9,1,2\n"}, "(:People)-[:TRIPS]->(:People)"),
        ({"trips": "origin,destination,ticket_id\n1,2,9\n"}, "by `origin` = `id` and `destination` = `id`"),
        ({"games": "score1,score2\n1,2\n"}, "(:People)-[:GAMES]->(:People)"),
        (
            {"cities": CITIES, "edges": "id_1,id_2\n1,2\n"},
            "check `from` and `to`, since the values fit `Cities`, `People`",
        ),
        ({"mails": "from,to\nx@a.se,y@a.se\n"}, "(:Mails)"),
        ({"knows": "source,target\nAna,Bo\n"}, "by `source` = `name`"),
        ({"cities": CITIES, "shops": "name,person_id,city_id\nIca,1,2\n"}, "(:Shops)-[:HAS_CITY]->(:Cities)"),
        ({"calls": "id,from,to\n7,1,2\n", "bills": "id,call_id\n1,7\n"}, "(:Bills)-[:HAS_CALL]->(:Calls)"),
        ({"ratings": "user_id,person_id\n1,2\n1,3\n"}, "(:Ratings)-[:HAS_USER]->(:People)"),
        ({"staff": "id,manager\n8,\n9,8\n"}, "(:Staff)-[:HAS_MANAGER]->(:Staff)"),
        ({"lands": "code\nSE\nAT\n", "shops": "id,origin\n1,SE\n2,AT\n"}, "(:Shops)-[:HAS_ORIGIN]->(:Lands)"),
        ({"orders": "id,person_id\n1,P1\n"}, "would be bad, such as one with 'P1'"),
        ({"orders": "id,person_id\n1,001\n"}, "'001' is not '1'"),
    ],
)
def test_any_other_table_stays_nodes_and_a_note_says_what_would_link_it(db, load, tables, note):
    done = load({"people": PEOPLE} | tables)
    assert note in said(done) and not done.relationships
    assert done.nodes == 3 + sum(text.count("\n") - 1 for text in tables.values())


def test_tables_of_one_kind_get_no_advice(load):
    assert "?" not in said(load({"january": "sku,sold\nA,1\nB,2\n", "february": "sku,sold\nA,2\nB,1\n"}))


def test_the_options_for_ends_choose_the_table_that_has_them(db, load):
    load({"people": PEOPLE, "knows": "a,b\n1,2\n", "likes": "from,to\n2,3\n"}, source="a", target="b")
    assert edges(db) == [("Ana", "KNOWS", "Bo"), ("Bo", "LIKES", "Cy")]


def test_ends_that_fit_two_tables_are_refused_with_the_options_that_settle_it(db, load):
    tables = {"people": PEOPLE, "cities": CITIES, "in": "source,target\n1,2\n"}
    with pytest.raises(ArgumentError, match=r'(Cities or People|People or Cities)\.\n.*source="IN=source:\w+" target='):
        load(tables)
    assert load(tables, source="IN=source:People", target="IN=target:Cities").nodes == 6
    assert edges(db) == [("Ana", "IN", "Lund")] and db.execute("MATCH (n) RETURN count(*)").value() == 6


@pytest.mark.parametrize(("keys", "ends"), [("007\n008", "7,8"), ("7\n8", "007,008")])
def test_keys_that_lost_their_zeros_in_one_table_are_named_as_the_cause(db, load, keys, ends):
    tables = {"agents": f"id\n{keys}\n", "knows": f"source,target\n{ends}\n"}
    with pytest.raises(ArgumentError, match=r"compared as text, so '(00)?7' is not '(00)?7'"):
        load(tables)
    assert db.execute("MATCH (n) RETURN count(*)").value() == 0
    assert "leading zeros" in load(tables, source="source", target="target", bad_tolerance=1).reasons[0]


def test_a_table_without_a_unique_column_is_linked_by_its_rows(db, load):
    tables = {"people": PEOPLE, "tips": "person_id,name\n1,x\n1,y\n,z\n2,x\n"}
    assert "(:Tips)-[:HAS_PERSON]->(:People)" in said(load(tables, dry_run=True))
    assert load(tables, foreign_keys="TO=Tips.person_id:People", key="Tips=:ROW").nodes == 7
    assert edges(db) == [("x", "TO", "Ana"), ("x", "TO", "Bo"), ("y", "TO", "Ana")]
    with pytest.raises(ConfigurationError, match="Nothing can refer to `People`"):
        load(tables, foreign_keys="TO=Tips.person_id:People", key=":ROW")


def test_bad_rows_do_not_shift_the_rows_that_are_linked(db, tmp_path, reader, monkeypatch):
    monkeypatch.setattr("memoradb.bulk.files.text_blocks.BLOCK_BYTES", 40)
    (tmp_path / "people.csv").write_text(PEOPLE)
    (tmp_path / "tips.csv").write_text("to,name,sum:int\n" + "1,x,many\n\n2,Bo,1\n1,2,3,4\n3,Cy,2\n" * 5)
    db.import_csv(tmp_path, foreign_keys="TO=Tips.to:People", key="Tips=:ROW", bad_tolerance=20)
    assert edges(db) == [("Bo", "TO", "Bo")] * 5 + [("Cy", "TO", "Cy")] * 5


REGIONS = "name,ID\nPeru,PE\nChad,TD\n"
YEARS = "country,name\nPeru,x\nPeru,y\nChad,z\n"
OF_REGION = "OF=Years.country:Regions"


def test_a_first_column_that_repeats_costs_no_rows_unless_it_is_chosen_or_referred_to(db, load):
    tables = {"regions": REGIONS, "years": YEARS}
    assert load(tables, foreign_keys=OF_REGION, key="Regions=name").nodes == 5
    assert edges(db) == [("x", "OF", "Peru"), ("y", "OF", "Peru"), ("z", "OF", "Chad")]
    assert load(tables, foreign_keys=OF_REGION, key=["Regions=name", "Years=country"], dry_run=True).bad_rows == 1
    done = load(tables, foreign_keys=[OF_REGION, "IN=Regions.name:Years"], key="Regions=name", dry_run=True)
    assert done.bad_rows == 1 and ":ROW" not in said(done)


@pytest.mark.parametrize("years", [YEARS, YEARS + "Mars,w\n"])
def test_a_default_key_that_no_value_names_is_pointed_out(load, years):
    assert 'with key="Regions=name"' in said(
        load({"regions": REGIONS, "years": years}, foreign_keys=OF_REGION, dry_run=True)
    )


def test_a_default_key_that_causes_bad_rows_is_named_instead_of_the_tolerance(load):
    tables, hint = {"regions": REGIONS, "years": "id,country\n1,PE\n1,PE\n1,TD\n"}, 'with key="Years=:ROW"'
    with pytest.raises(ArgumentError) as caught:
        load(tables, foreign_keys=OF_REGION, bad_tolerance=1)
    assert hint in str(caught.value) and "bad_tolerance" not in str(caught.value)
    assert hint in said(load(tables, foreign_keys=OF_REGION, bad_tolerance=9))
