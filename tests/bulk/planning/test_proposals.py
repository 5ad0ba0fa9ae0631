"""The proposed plan has no false link and misses no true one, and a saved plan gives the graph of its options."""

import random
import re
import tomllib
from collections import Counter
from dataclasses import dataclass, field
from pathlib import Path

import pytest

import memoradb
from memoradb.core.errors import ArgumentError
from tests import campaigns

FILMS = "film_id,title\n1,Alpha\n2,Beta\n3,Gamma\n"
RATINGS = "user_id,film_id,stars\n1,1,5\n1,2,3\n2,1,4\n3,3,1\n"
KINDS = {"film": "films", "user": "users", "match": "matches", "city": "cities"}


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


@dataclass
class Generated:
    """Related tables with their true graph. Each row has a ``mark`` that tells it from all others."""

    tables: dict[str, dict[str, list]] = field(default_factory=dict)
    links: dict[tuple[str, str], tuple[str, list[str]]] = field(default_factory=dict)
    """For a table and a column: the table that it refers to, and the mark of the row that each of its rows names."""
    named: set[tuple[str, str]] = field(default_factory=set)
    """The links whose column is named after its table."""

    def add(self, name, count, chance, own_id=None):
        row_numbers = chance.choice([None, "key_id", "row", "idx"])
        start = chance.choice([0, 1])
        columns = self.tables[name] = {row_numbers: list(range(start, start + count))} if row_numbers else {}
        if own_id:
            numbers = chance.choice([list(range(1, count + 1)), chance.sample(range(1, count + 3), count)])
            form = chance.choice([f"{name[0]}-{{}}", f"{{:03}}-{len(self.tables)}"])
            columns[own_id] = chance.choice([numbers, numbers, list(map(form.format, numbers))])
        return columns

    def refer(self, name, column, kind, count, chance):
        target = self.tables[KINDS[kind]]
        ids = target.get("id") or target[f"{kind}_id"]
        rows = [len(ids) - 1, *chance.choices(range(len(ids)), k=count - 1)]
        self.tables[name][column] = [ids[row] for row in rows]
        self.links[name, column] = KINDS[kind], [f"{KINDS[kind]} {row}" for row in rows]
        if kind in column:
            self.named.add((name, column))

    def write(self, folder, prefix):
        folder.mkdir()
        for name, columns in self.tables.items():
            count = len(next(iter(columns.values())))
            columns = columns | {"mark": [f"{name} {row}" for row in range(count)]}
            lines = [columns, *zip(*columns.values(), strict=True)]
            (folder / f"{prefix}{name}.csv").write_text("".join(",".join(map(str, line)) + "\n" for line in lines))


def related_tables(chance):
    """All kinds share their ids, which also overlap with row numbers and amounts."""
    made, kinds = Generated(), chance.sample(list(KINDS), chance.randint(2, 4))
    for place, kind in enumerate(kinds):
        count = chance.randint(5, 9)
        made.add(KINDS[kind], count, chance, chance.choice(["id", f"{kind}_id"]))
        for other in chance.sample(kinds[:place], min(place, chance.randint(0, 2))):
            made.refer(
                KINDS[kind], chance.choice([f"{other}_id", f"home_{other}_id", "owner_id"]), other, count, chance
            )
    for name in chance.sample(["ratings", "visits"], chance.randint(1, 2)):
        count = chance.randint(12, 16)
        columns = made.add(name, count, chance)
        for kind in chance.sample(kinds, chance.randint(2, min(3, len(kinds)))):
            made.refer(name, f"{kind}_id", kind, count, chance)
        columns["stars"] = chance.choices([1, 2, 3, 4, 5], k=count)
    return made


def entries_of(path):
    """Return the entries of a plan's links, and those in its comments."""
    lines = Path(path).read_text().splitlines()
    found = ([line for line in lines if line.startswith(start)] for start in ("  {type", "  # {type"))
    return [[tomllib.loads(f"x = [{line.lstrip(' #')}\n]")["x"][0] for line in some] for some in found]


def other_targets(path):
    """Return the table, the column and the target of the links that the doubts of a plan only mention."""
    doubts = re.findall(r'from = "(\w+)", column = "(\w+)".*other possible targets: (.*)', Path(path).read_text())
    return {
        (table.lower(), column, target.strip("`").lower())
        for table, column, targets in doubts
        for target in targets.split(", ")
    }


def links_of(entries):
    """Return the table, the column and the target of each link of some entries."""
    links = set()
    for entry in entries:
        if "column" in entry:
            links.add((entry["from"].lower(), entry["column"], entry["to"].lower()))
        else:
            links |= {(entry["type"].lower(), entry[f"{end}_column"], entry[end].lower()) for end in ("from", "to")}
    return links


def graph_of(method, *arguments, **options):
    with memoradb.open(None) as db:
        getattr(db, method)(*arguments, **options)
        nodes = db.execute("MATCH (n) RETURN labels(n), properties(n)").rows
        links = db.execute("MATCH (a)-[r]->(b) RETURN a.mark, type(r), properties(r), b.mark").rows
    return sorted(map(repr, nodes)), sorted(links, key=repr)


@campaigns.seeds(quick=3, long=30, soak=2_000)
def test_the_proposed_plan_has_no_false_link_and_every_true_one(seeds, db):
    for seed in seeds:
        chance = random.Random(seed)
        made, folder = related_tables(chance), Path(str(seed))
        made.write(folder, chance.choice(["", "shop_", "dump.2027.", "dbo."]))
        db.import_csv(folder, guess_links=True, save_plan=f"{seed}.toml")
        active, doubtful = map(links_of, entries_of(f"{seed}.toml"))
        true = {(*place, target) for place, (target, _) in made.links.items()}
        assert active <= true <= active | doubtful | other_targets(f"{seed}.toml"), seed
        assert len(doubtful) == len({link[:2] for link in doubtful}), seed
        assert {link[:2] for link in active} >= made.named, seed

        graph = graph_of("import_plan", f"{seed}.toml")
        assert graph == graph_of("import_csv", folder, guess_links=True), seed
        joined = Counter()
        for start, _, properties, end in graph[1]:
            joined.update([(properties["mark"], start), (properties["mark"], end)] if properties else [(start, end)])
        expected = Counter()
        for table, column, _ in active:
            expected.update((f"{table} {row}", mark) for row, mark in enumerate(made.links[table, column][1]))
        assert joined == expected, seed


@campaigns.seeds(quick=2, long=10, soak=500)
def test_a_prefix_changes_nothing_and_a_saved_plan_gives_the_graph_of_its_options(seeds, db):
    for seed in seeds:
        made = related_tables(random.Random(seed))
        made.write(plain := Path(f"plain{seed}"), "")
        made.write(prefixed := Path(f"prefixed{seed}"), "my_shop-")
        assert graph_of("import_csv", plain, guess_links=True) == graph_of("import_csv", prefixed, guess_links=True)
        (table, column), (target, _) = next(iter(made.links.items()))
        given = {"foreign_keys": f"TO={table.title()}.{column}:{target.title()}", "id_type": "string"}
        for number, options in enumerate(({}, given)):
            db.import_csv(plain, save_plan=(plan := f"{seed}-{number}.toml"), **options)
            expected = graph_of("import_csv", plain, bad_tolerance=100, **options)
            assert graph_of("import_plan", plan, bad_tolerance=100) == expected, seed


@pytest.mark.parametrize("data", ["data", "link/../data", "link/data", "deep/data"])
@pytest.mark.parametrize("saved_in", ["link", "deep/plans"])
def test_a_plan_finds_its_files_by_whichever_link_it_is_saved_and_run(data, saved_in, tmp_path, monkeypatch):
    Path("deep/plans").mkdir(parents=True)
    Path("link").symlink_to("deep/plans")
    Path(data).mkdir()
    with memoradb.open() as db:
        db.import_csv(saved(f"{data}/films.csv", FILMS), save_plan=f"{saved_in}/plan.toml")
    for folder, plan in ((".", "link/plan.toml"), (".", "deep/plans/plan.toml"), ("link", "plan.toml")):
        monkeypatch.chdir(tmp_path / folder)
        with memoradb.open() as db:
            assert db.import_plan(plan).nodes == 3


def test_two_columns_that_count_their_rows_are_no_link(db, load):
    players, squads = "key_id,player_id\n1,P7\n2,P3\n3,P5\n", "key_id,player_id,year\n1,P5,2018\n2,P5,2022\n3,P7,2018\n"
    done = load({"players": players, "squads": squads}, guess_links=True)
    assert shape(db) == [("Squads", "HAS_PLAYER", "Players", 3)] and "?" not in said(done)


def test_a_table_that_extends_another_is_linked_although_both_count_their_rows(db, load):
    load({"films": FILMS, "links": "film_id,imdb\n1,x\n2,y\n3,z\n"}, guess_links=True)
    assert shape(db) == [("Links", "HAS_FILM", "Films", 3)]


def test_an_amount_that_shares_its_name_with_a_table_is_a_doubt(db, load):
    done = load({"goals": "id\n1\n2\n3\n4\n", "games": "id,goals\n7,1\n8,3\n9,3\n"}, guess_links=True)
    assert not shape(db) and "may be amounts" in said(done)


@pytest.mark.parametrize("name", ["set_num", "SetRef", "set sku"])
@pytest.mark.parametrize("keys", [("001-1", "002-1"), ("10", "20"), ("a", "b")])
def test_a_key_that_begins_with_its_label_is_found_however_it_ends(db, load, name, keys):
    sets, boxes = "{0},size\n{1},5\n{2},5\n", "id,{0}\n1,{1}\n2,{1}\n3,{2}\n"
    done = load({"sets": sets.format(name, *keys), "boxes": boxes.format(name, *keys)}, guess_links=True)
    assert [(start, end, count) for start, _, end, count in shape(db)] == [("Boxes", "Sets", 3)]
    assert f"key `{name}`" in said(done)


def test_codes_without_letters_are_a_doubt_under_any_name(load):
    tables = {"books": "isbn,title\n0-14-1,A\n0-19-2,B\n", "loans": "id,item\n1,0-14-1\n2,0-19-2\n3,0-14-1\n"}
    assert "?  (:Loans)-[:HAS_ITEM]->(:Books)" in said(load(tables, guess_links=True, dry_run=True))


def test_a_table_with_a_third_link_stays_nodes(db, load):
    covers = "patient,payer,backup\np1,x,\np1,y,x\np2,x,y\n"
    load({"patients": "id\np1\np2\n", "payers": "id\nx\ny\n", "covers": covers}, guess_links=True)
    assert [(type, count) for _, type, _, count in shape(db)] == [
        ("HAS_BACKUP", 2),
        ("HAS_PATIENT", 3),
        ("HAS_PAYER", 3),
    ]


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


def test_the_things_that_a_table_of_ratings_names_get_nodes_unless_they_have_a_table(db, load):
    load({"films": FILMS, "ratings": RATINGS}, guess_links=True)
    assert shape(db) == [("User", "RATINGS", "Films", 4)]


def test_a_role_is_not_taken_for_a_missing_table(db, load):
    done = load({"people": "id\n1\n2\n3\n", "knows": "person_id,friend_id\n1,2\n1,3\n2,3\n"}, guess_links=True)
    assert "?  (:Knows)-[:HAS_FRIEND]->(:People)" in said(done) and "Friend" not in db.execute(
        "CALL db.labels()"
    ).column("label")


def test_endpoints_that_fit_several_tables_are_doubts(db, load):
    tables = {"people": "id\n1\n2\n", "cities": "id\n1\n2\n", "lives_in": "source,target\n1,2\n2,2\n"}
    (doubt,) = (note for note in load(tables, guess_links=True).notes if note.startswith("?"))
    assert "-[:LIVES_IN]->" in doubt and doubt.endswith("the values fit `Cities`, `People`")


# --- links that would lose rows


def test_a_key_that_repeats_is_a_doubt(db, load):
    orders = "row_id,order_id,item\n1,A1,lamp\n2,A1,desk\n3,A2,pen\n4,A2,ink\n5,A3,cup\n"
    done = load({"orders": orders, "returns": "reason,order_id\nbroken,A1\nbroken,A3\n"}, guess_links=True)
    assert "repeats in 2 rows" in said(done) and (done.nodes, done.relationships) == (7, 0)


@pytest.mark.parametrize("dry_run", [False, True])
@pytest.mark.parametrize(("often", "once", "named"), [("a", "b", "a"), ("1", "2", "1"), ("1", "2", "1.0")])
def test_a_value_that_several_nodes_have_makes_no_link(db, dry_run, often, once, named):
    saved("old.csv", f"team,year\n{often},1990\n{often},1991\n")
    saved("new.csv", f"team,year\n{often},1992\n{once},1992\n")
    saved("wages.csv", f"club\n{named}\n{once}\n")
    plan = """nodes = [{label = "Team", files = "old.csv"}, {label = "Team", files = "new.csv"},
        {label = "Wage", files = "wages.csv"}]
        foreign_keys = [{type = "AT", from = "Wage", column = "club", to = "Team", to_key = "team"}]"""
    done = db.import_plan(saved("plan.toml", plan), bad_tolerance=1, dry_run=dry_run)
    assert (done.nodes, done.relationships, done.bad_rows) == (6, 1, 1)
    assert "wages.csv:2: several nodes have" in done.reasons[0]


def test_an_unknown_key_is_found_outside_the_sample(load, monkeypatch):
    monkeypatch.setattr("memoradb.bulk.planning.references._SAMPLE_ROWS", 2)
    done = load({"films": FILMS, "shows": "id,film_id\n1,1\n2,9\n3,1\n4,1\n"}, guess_links=True)
    assert re.search("3 of 4 values .* 1 row would be bad, such as one with '9'", said(done)) and not done.relationships


def test_columns_may_refer_to_different_columns_of_one_table(db, load):
    tables = {"lands": "id,code\n1,SE\n2,AT\n", "shops": "id,land_code\n1,AT\n", "towns": "id,land_id\n1,1\n2,1\n"}
    load(tables, guess_links=True)
    found = db.execute("MATCH (n)-->(land) RETURN labels(n)[0], land.code").rows
    assert sorted(found) == [("Shops", "AT"), ("Towns", "SE"), ("Towns", "SE")]


def test_a_text_means_no_link_only_where_it_is_no_key(db):
    shows = saved("shows.csv", "id,film_id,land_code\n1,1,NA\n2,2,SE\n3,NA,SE\n")
    db.import_csv([saved("films.csv", FILMS), saved("lands.csv", "code\nNA\nSE\n"), shows], guess_links=True)
    assert shape(db) == [("Shows", "HAS_FILM", "Films", 2), ("Shows", "HAS_LAND", "Lands", 3)]
