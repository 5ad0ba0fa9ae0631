"""What the import advises for related tables succeeds, keeps every row and joins the right labels."""

import random
import re
import shlex
from dataclasses import dataclass
from pathlib import Path

import pytest

import memoradb
from memoradb.bulk.wording import ADVICE, advised
from memoradb.core.errors import ArgumentError
from tests import campaigns

FILMS = "film_id,title\n1,Alpha\n2,Beta\n3,Gamma\n"
RATINGS = "user_id,film_id,stars\n1,1,5\n1,2,3\n2,1,4\n3,3,1\n"
KINDS = ("film", "user", "shop")
ARGUMENTS = {"--from": "source", "--to": "target", "--foreign-key": "foreign_keys", "--key": "key", "--null": "null"}
OPTION = re.compile(r'--(?:from|to|foreign-key|key|null|nodes) "[^"]*"')


@pytest.fixture(autouse=True)
def _in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def saved(name, text):
    Path(name).write_text(text)
    return name


def shape(db):
    return sorted(db.execute("MATCH (a)-[r]->(b) RETURN labels(a)[0], type(r), labels(b)[0], count(*)").rows)


def said(done):
    return "\n".join(done.notes)


# --- generated tables


def related_tables(chance):
    """Return rows by table. All kinds share their ids, and each row has a ``mark`` that tells it from all others."""
    ids = {kind: list(range(1, chance.randint(3, 7))) for kind in KINDS}
    tables = {}
    for kind in chance.sample(KINDS, chance.randint(0, 3)):
        keys = ids[kind] + chance.choice([[], [], [], [1], [""]])
        name = chance.choice(["id", f"{kind}_id"])
        tables[f"{kind}s"] = {name: keys}
        if chance.random() < 0.3:
            other = chance.choice([other for other in KINDS if other != kind])
            tables[f"{kind}s"][f"{other}_id"] = chance.choices(ids[other], k=len(keys))
    for name in chance.sample(["ratings", "visits"], chance.randint(1, 2)):
        count = chance.randint(8, 12)
        columns = tables[name] = chance.choice([{}, {}, {"id": [*range(1, count), chance.choice([1, count])]}])
        for kind in chance.sample(KINDS, chance.choice([1, 2, 2, 2, 3])):
            last = chance.choice([1, 1, 1, 1, 1, 1, 99, "", "NULL", "NA"])
            columns[f"{kind}_id"] = [*chance.choices(ids[kind], k=count - 1), last]
        columns["stars"] = chance.choices([1, 2], k=count)
    rows = {}
    for name, columns in tables.items():
        records = (dict(zip(columns, values, strict=True)) for values in zip(*columns.values(), strict=True))
        rows[name] = [record | {"mark": f"{name} {number}"} for number, record in enumerate(records)]
    return rows


@dataclass
class Outcome:
    """What an import has said and stored."""

    messages: list[str]
    has_failed: bool
    bad_rows: int
    marks: list[str]
    links: list[tuple[dict, str, dict, dict, str]]


def imported(folder, relationships, options):
    arguments = {}
    for name, value in options:
        if name == "--nodes":
            label, path = value.split("=")
            arguments.setdefault("nodes", {})[label] = path
        else:
            arguments.setdefault(ARGUMENTS[name], []).append(value)
    with memoradb.open(None) as db:
        run = vars(type(db).import_csv)["for_command"]
        try:
            done = run(db, folder, relationships=relationships, bad_tolerance=100, **arguments)
        except ArgumentError as error:
            return Outcome([error.message, error.hint or ""], True, 0, [], [])
        marks = db.execute("MATCH (n) RETURN properties(n) AS p").column("p")
        query = "MATCH (a)-[r]->(b) RETURN properties(a), labels(a)[0], properties(r), properties(b), labels(b)[0]"
        links = list(db.execute(query).rows)
    marks = [properties["mark"] for properties in (*marks, *(link[2] for link in links)) if "mark" in properties]
    return Outcome(list(done.notes), False, done.bad_rows, sorted(marks), links)


def suggestions(messages):
    """Yield the options of the printed command, and of each other message that links tables without a placeholder."""
    if options := advised(messages):
        yield options
    for message in messages:
        words = shlex.split(" ".join(OPTION.findall(message)))
        if {"--from", "--foreign-key"} & set(words) and ADVICE not in message and ":LABEL" not in message:
            yield list(zip(words[::2], words[1::2], strict=True))


def check_links(links, rows):
    """Each link leads from a row to the node that the row names in the column for that node's label."""
    for start, start_label, properties, end, end_label in links:
        row = rows[properties.get("mark") or start["mark"]]
        for node, label in [(start, start_label), (end, end_label)] if properties else [(end, end_label)]:
            column = f"{label.lower().removesuffix('s')}_id"
            assert str(row.get(column)) == str(node.get("id", node.get(column, "no key"))), (row, label)


@campaigns.seeds(quick=0, long=30, soak=2_000)
def test_every_suggested_command_succeeds_keeps_every_row_and_joins_the_right_labels(seeds):
    followed = set()
    for seed in seeds:
        chance = random.Random(seed)
        tables = related_tables(chance)
        Path(folder := str(seed)).mkdir()
        for name, rows in tables.items():
            lines = [rows[0], *(row.values() for row in rows)]
            saved(f"{folder}/{name}.csv", "".join(",".join(map(str, line)) + "\n" for line in lines))
        rows = {row["mark"]: row for rows in tables.values() for row in rows}
        given = {name.upper(): f"{folder}/{name}.csv" for name in ("ratings", "visits") if name in tables}
        for relationships in (None, given):
            first = imported(folder, relationships, [])
            linked = {link[2]["mark"] for link in first.links}
            for options in suggestions(first.messages):
                second = imported(folder, relationships, options)
                assert not second.has_failed and second.bad_rows <= first.bad_rows, (seed, options, second.messages)
                # After bad rows no command is printed, but the options in the notes must not lose further rows.
                assert second.marks == (first.marks if first.bad_rows else sorted(rows)), (seed, options)
                added = [link for link in second.links if link[2].get("mark") not in linked]
                assert added, (seed, options)
                check_links(added, rows)
                followed.add(seed)
    assert len(followed) >= len(seeds) // 4


# --- endpoints without a table


def test_an_endpoint_whose_label_has_no_table_gets_its_nodes(db, load):
    tables = {"films": FILMS, "ratings": RATINGS, "tags": "user_id,film_id\n3,1\n4,1\n"}
    done = load(tables, source="user_id:User", target="film_id:Films")
    assert shape(db) == [("User", "RATINGS", "Films", 4), ("User", "TAGS", "Films", 2)]
    assert done.nodes == 7 and "warning" not in said(done)


def test_a_foreign_key_whose_label_has_no_table_gets_its_nodes(db, load):
    done = load({"orders": "id,town\n1,Lund\n2,\n3,Lund\n"}, foreign_keys="IN=Orders.town:Town")
    assert done.nodes == 4 and shape(db) == [("Orders", "IN", "Town", 2)]


def test_one_endpoint_may_be_new_while_the_other_is_matched(db):
    db.import_csv(nodes={"Film": saved("films.csv", FILMS)})
    rated, match = {"RATED": saved("ratings.csv", RATINGS)}, {"Film": "Film.film_id"}
    assert db.import_csv(relationships=rated, source="user_id:User", target="film_id:Film", match=match).nodes == 3
    assert shape(db) == [("User", "RATED", "Film", 4)]


def test_a_pasted_placeholder_is_refused_and_a_misspelt_label_gets_a_warning(load):
    tables = {"films": FILMS, "ratings": RATINGS}
    with pytest.raises(ArgumentError, match="No file of nodes has the label `LABEL`"):
        load(tables, source="user_id:LABEL", target="film_id")
    assert "Did you mean `Films`?" in said(load(tables, source="user_id:User", target="film_id:Film"))


@pytest.mark.parametrize(
    ("column", "label"), [("user_id", "User"), ("viewer", "Viewer"), ("source", None), ("sequel_film_id", None)]
)
def test_a_column_that_falls_back_to_a_table_of_another_name_gets_a_warning(db, load, column, label):
    done = load({"films": FILMS, "ratings": RATINGS.replace("user_id", column)}, source=column, target="film_id")
    ways = [note.rpartition(" with ")[2] for note in done.notes if "warning" in note]
    assert ways == ([f'source="RATINGS={column}:{label}" target="RATINGS=film_id:Films"'] if label else [])
    assert shape(db) == [("Films", "RATINGS", "Films", 4)]


@pytest.mark.parametrize("tables", [{"films": FILMS}, {}])
def test_a_file_of_edges_that_mixes_two_kinds_of_ids_gets_a_warning(load, tables):
    done = load(tables | {"edges": RATINGS}, **({} if tables else {"source": "user_id", "target": "film_id"}))
    assert done.relationships == 4 and "warning: `user_id`" in said(done)


def test_ratings_that_are_linked_to_tags_for_want_of_users_get_a_warning(load):
    done = load({"films": FILMS, "ratings": RATINGS, "tags": "user_id,film_id\n1,1\n2,1\n3,1\n"})
    assert "warning: `user_id` is read as keys of `Tags`" in said(done)


def test_the_id_of_a_row_is_not_advised_as_an_endpoint():
    outcome = imported(None, {"R": saved("ratings.csv", "id,film_id\n1,1\n2,1\n")}, [])
    assert outcome.has_failed and not list(suggestions(outcome.messages))


def test_a_role_is_not_taken_for_a_missing_table(load):
    done = load({"people": "id\n1\n2\n3\n", "knows": "person_id,friend_id\n1,2\n1,3\n2,3\n"})
    assert 'target="KNOWS=friend_id:People"' in said(done) and ":Friend" not in said(done)


# --- links that would lose rows


def test_a_key_that_repeats_is_not_advised(load):
    orders = "row_id,order_id,item\n1,A1,lamp\n2,A1,desk\n3,A2,pen\n4,A2,ink\n5,A3,cup\n"
    notes = said(load({"orders": orders, "returns": "reason,order_id\nbroken,A1\nbroken,A3\n"}))
    assert "`order_id` repeats in 2 rows" in notes and "foreign_keys=" not in notes


def test_an_unknown_key_is_found_outside_the_sample(load, monkeypatch):
    monkeypatch.setattr("memoradb.bulk.references._SAMPLE_ROWS", 2)
    notes = said(load({"films": FILMS, "shows": "id,film_id\n1,1\n2,9\n3,1\n4,1\n"}))
    assert "in 1 row, such as the number 9" in notes and ADVICE not in notes


def test_another_key_is_advised_together_with_its_link(load):
    notes = said(load({"lands": "id,code\n1,SE\n2,AT\n", "shops": "id,land_code\n1,SE\n2,AT\n"}))
    assert 'foreign_keys="HAS_LAND=Shops.land_code:Lands" key="Lands=code"' in notes


def test_an_advised_key_does_not_turn_another_table_into_relationships():
    saved("films.csv", FILMS)
    saved("shops.csv", "id\n1\n")
    saved("users.csv", "id,film_id\n1,1\n1,2\n")
    saved("visits.csv", "shop_id,user_id,film_id\n1,1,1\n9,9,9\n")
    second = imported(".", None, advised(imported(".", None, []).messages))
    assert (len(second.links), second.bad_rows) == (2, 0)


def test_a_key_is_never_advised_as_a_missing_value(db):
    shows = saved("shows.csv", "id,film_id,land_code\n1,1,NA\n2,2,SE\n3,NA,SE\n")
    done = db.import_csv([saved("films.csv", FILMS), saved("lands.csv", "code\nNA\nSE\n"), shows])
    advice = [note.partition(ADVICE)[2] for note in done.notes if ADVICE in note]
    assert advice == ['foreign_keys="HAS_LAND=Shows.land_code:Lands"']
