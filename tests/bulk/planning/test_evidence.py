"""One judge decides on links by all rows, and the plan tells of each column that it leaves unlinked."""

import re
from pathlib import Path

import pytest

pandas = pytest.importorskip("pandas")

ORDERS = list(range(1, 1_201))
SPECIES = {
    "pokemon_species": {"id": [1, 2, 3, 4]},
    "pokedexes": {"id": [1, 2]},
    "dex_numbers": {"species_id": [1, 2, 3, 4, 1], "pokedex_id": [1, 1, 2, 2, 2]},
}
EXAMPLES = {
    "a history that begins like row numbers": (
        {"cust_order": {"order_id": ORDERS}, "order_history": {"history_id": range(1, 2_401), "order_id": ORDERS * 2}},
        [("order_history", "order_id", "cust_order", "order_id")],
    ),
    "an id that repeats": (
        {"titles": {"id": ["tm1", "tm2"]}, "credits": {"person_id": [7, 8, 7], "id": ["tm1", "tm1", "tm2"]}},
        [("credits", "id", "titles", "id")],
    ),
    "a manager in another table": (
        {
            "employees": {"employee_id": [100, 101, 102]},
            "departments": {"department_id": [10, 20, 30], "manager_id": [102, 100, 102]},
        },
        [("departments", "manager_id", "employees", "employee_id")],
    ),
    "a sibling with some of the keys": (
        SPECIES | {"pal_park": {"species_id": [1, 2, 3]}},
        [("dex_numbers", "species_id", "pokemon_species", "id"), ("dex_numbers", "pokedex_id", "pokedexes", "id")],
    ),
    "a sibling with all of the keys": (
        SPECIES | {"pal_park": {"species_id": [1, 2, 3, 4]}},
        [("dex_numbers", "species_id", "pokemon_species", "id"), ("dex_numbers", "pokedex_id", "pokedexes", "id")],
    ),
}
"""Tables, and their true links: the table and column of the values, and those of the keys."""


@pytest.fixture(autouse=True)
def _in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def written(tables):
    """Write tables to the folder ``in``, with a ``mark`` that tells each row from all others."""
    Path("in").mkdir()
    frames = {name: pandas.DataFrame(columns) for name, columns in tables.items()}
    for name, frame in frames.items():
        frame["mark"] = [f"{name} {row}" for row in range(len(frame))]
        frame.to_csv(f"in/{name}.csv", index=False)
    return frames


def uncomment(pattern):
    plan = Path("plan.toml")
    plan.write_text(re.sub(rf"(?m)^  {pattern} (?={{)", "  ", plan.read_text()))


def notes_with(sign, done):
    return [note.split(None, 1)[1] for note in done.notes if note.split()[0] == sign]


@pytest.mark.parametrize("example", EXAMPLES)
def test_a_plan_with_its_doubts_gives_the_joins_of_pandas(db, example):
    tables, links = EXAMPLES[example]
    frames = written(tables)
    db.import_csv("in", guess_links=True, save_plan="plan.toml")
    uncomment("#")
    db.import_plan("plan.toml")
    expected = []
    for table, column, target, key in links:
        joined = frames[table].merge(frames[target], left_on=column, right_on=key)
        expected += zip(joined["mark_x"], joined["mark_y"], strict=True)
    assert sorted(db.execute("MATCH (a)-->(b) RETURN a.mark, b.mark").rows) == sorted(expected)


@pytest.mark.parametrize("guess_links", [False, True])
@pytest.mark.parametrize("example", ["a sibling with some of the keys", "a sibling with all of the keys"])
def test_a_sibling_is_never_linked(db, example, guess_links):
    written(EXAMPLES[example][0])
    done = db.import_csv("in", guess_links=guess_links)
    assert not done.bad_rows and not db.execute("MATCH (n:PalPark)--() RETURN n").rows


def test_a_doubt_proposes_only_the_table_whose_name_fits_best(db):
    habitats = {"generations": {"id": [1, 2]}, "pokemon_habitats": {"id": [1, 2, 3]}}
    written(habitats | {"species": {"id": [7, 8, 9], "habitat_id": [1, 2, 1]}})
    (doubt,) = notes_with("?", db.import_csv("in", guess_links=True, dry_run=True))
    assert doubt.startswith("(:Species)-[:HAS_HABITAT]->(:PokemonHabitats)")
    assert doubt.endswith("only a part of the table's; other possible targets: `Generations`")


@pytest.mark.parametrize("options", [{}, {"guess_links": True}, {"dry_run": True}])
def test_each_column_that_is_named_like_a_key_is_a_key_a_link_a_doubt_or_listed(db, options):
    courses = {"course_id": [5, 9, 7], "module_code": ["A", "A", "B"], "teacher_id": ["x", "y", "x"]}
    exams = {"id": [1, 2], "course_id": [9, 9], "module_code": ["A", "A"], "room_id": [None, None]}
    written({"courses": courses, "exams": exams})
    assert notes_with("-", db.import_csv("in", **options)) == [
        "`module_code` of `Courses` is not linked: it repeats in `Exams` too, so it may be a part of a key of several "
        "columns",
        "`teacher_id` of `Courses` is not linked: no table has that name, and no key was found with its values",
        "`module_code` of `Exams` is not linked: it repeats in `Courses` too, so it may be a part of a key of several "
        "columns",
        "`room_id` of `Exams` is not linked: its first rows have no values",
    ]


def test_a_further_key_in_a_table_of_relationships_is_listed(db):
    written({"people": {"id": [1, 2]}, "knows": {"source": [1], "target": [2], "club_id": [4]}})
    (note,) = notes_with("-", db.import_csv("in"))
    assert note.startswith("`club_id` of `KNOWS` is not linked: the rows are relationships")


def test_a_column_of_lists_is_listed_with_the_lines_that_link_it(db):
    Path("f.json").write_text('[{"id":1,"genres":["Drama","Comedy"],"v":[0.5]},{"id":2,"genres":["Drama"],"v":[1.5]}]')
    (note,) = notes_with("-", db.import_jsonl("f.json", save_plan="plan.toml"))
    assert note.startswith("`genres` of `F` is not linked: it holds lists")
    assert '## {type = "HAS_GENRES", from = "F", column = "genres", to = "Genres"},' in Path("plan.toml").read_text()
    uncomment("##")
    db.import_plan("plan.toml")
    linked = db.execute("MATCH (f)-[:HAS_GENRES]->(g) RETURN f.id, g.id").rows
    assert sorted(linked) == [(1, "Comedy"), (1, "Drama"), (2, "Drama")]


def test_a_part_of_a_key_is_no_doubt_and_its_line_links_once_it_is_completed(db):
    teams = {"team_id": ["ATL", "BOS"] * 3, "year": [1, 1, 2, 2, 3, 3]}
    written({"teams": teams, "salaries": {"amount": [5, 6, 7], "team_id": ["ATL", "BOS", "ATL"], "year": [1, 1, 3]}})
    done = db.import_csv("in", guess_links=True, save_plan="plan.toml")
    assert not notes_with("?", done)
    assert any("`team_id` repeats in `Teams`" in note for note in notes_with("-", done))
    plan = Path("plan.toml")
    plan.write_text(re.sub(r"## (?={.*COLUMN)", "", plan.read_text()).replace("COLUMN", "year"))
    db.import_plan("plan.toml")
    linked = db.execute("MATCH (s:Salaries)-->(t:Teams) RETURN s.amount, t.mark").rows
    assert sorted(linked) == [(5, "teams 0"), (6, "teams 1"), (7, "teams 4")]


def test_a_doubt_with_unknown_values_loads_as_it_is_written(db):
    written({"films": {"id": [1, 2, 3]}, "shows": {"id": [4, 5, 6, 7], "film_id": [1, 2, 3, 9]}})
    db.import_csv("in", guess_links=True, save_plan="plan.toml")
    uncomment("#")
    done = db.import_plan("plan.toml")
    assert (done.relationships, done.bad_rows) == (3, 0)


@pytest.mark.parametrize("form", ["json", "parquet"])
def test_a_column_of_objects_is_listed_with_the_lines_that_link_it(db, form):
    frame = pandas.DataFrame({"id": [1, 2], "cast": [[], [{"role": "a", "id": 7}, {"role": "b", "id": 8}]]})
    if form == "json":
        frame.to_json("f.json", orient="records")
        db.import_jsonl("f.json", save_plan="plan.toml")
    else:
        pytest.importorskip("pyarrow")
        frame.to_parquet("f.parquet")
        db.import_tables("f.parquet", save_plan="plan.toml")
    uncomment("##")
    db.import_plan("plan.toml")
    assert sorted(db.execute("MATCH (f)-[:HAS_CAST]->(p) RETURN f.id, p.id").rows) == [(2, 7), (2, 8)]
