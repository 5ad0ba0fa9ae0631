"""A plan maps rows to the graph that pandas computes from them, whatever the format and the size of the parts."""

from __future__ import annotations

import random
from collections import Counter
from itertools import count

import pytest

import memoradb
from memoradb.bulk.files import text_blocks
from memoradb.bulk.loading import fitting
from memoradb.bulk.loading.ledger import Ledger
from memoradb.bulk.mapping import plan_file
from memoradb.bulk.readers.arrow import tables
from memoradb.core.errors import ArgumentError, DiskFull
from tests.bulk.graph_content import content
from tests.bulk.saved_tables import write_plan

pandas = pytest.importorskip("pandas")
pyarrow = pytest.importorskip("pyarrow")


@pytest.fixture(autouse=True)
def _in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture(params=["csv", "jsonl", "parquet"])
def form(request):
    return request.param


@pytest.fixture
def small_parts(monkeypatch):
    monkeypatch.setattr(text_blocks, "BLOCK_BYTES", 700)
    monkeypatch.setattr(tables, "PART_ROWS", 17)
    monkeypatch.setattr(tables, "RELATIONSHIP_PART_ROWS", 23)


def found(db, statement):
    return Counter(db.execute(statement).rows)


def rows_of(frame, *columns):
    cells = frame[list(columns)].astype(object)
    return Counter(map(tuple, cells.where(cells.notna(), None).values.tolist()))


# --- lists


def films():
    rng = random.Random(1)
    genres = ["Drama", "Comedy", "Film noir", "7"]
    rows = [{"id": number, "genres": rng.choices(genres, k=rng.randrange(4))} for number in range(60)]
    return [*rows, {"id": 60, "genres": None}, {"id": 61, "genres": ["Drama", None]}]


GENRES = "MATCH (f:F)-[:IN]->(g:Genre) RETURN f.id, g.id"


@pytest.mark.usefixtures("small_parts")
@pytest.mark.parametrize("form", ["jsonl", "parquet"])
def test_a_list_makes_a_link_for_each_item(db, form):
    write_plan(form, "", f=films())
    method = db.import_jsonl if form == "jsonl" else db.import_tables
    done = method(f"f.{form}", foreign_keys=["IN=F.genres:Genre"])
    assert found(db, GENRES) == rows_of(pandas.DataFrame(films()).explode("genres").dropna(), "id", "genres")
    assert done.nodes == 62 + 4


@pytest.mark.usefixtures("small_parts")
@pytest.mark.parametrize(
    ("separator", "entries"),
    [
        (" , ", 'foreign_keys = [{type = "IN", from = "F", column = "genres", to = "Genre", split = ","}]'),
        ("||", 'foreign_keys = [{type = "IN", from = "F", column = "genres", to = "Genre", split = "||"}]'),
        (
            "/",
            'relationships = [{type = "IN", @f, from = "F", from_column = "id", to = "Genre", to_column = "genres", '
            'to_split = "/"}]',
        ),
    ],
)
def test_a_text_is_split_and_trimmed(db, form, reader, separator, entries):
    rows = [row | {"genres": separator.join(item or "" for item in row["genres"] or ()) or None} for row in films()]
    db.import_plan(write_plan(form, 'nodes = [{label = "F", key = "id", @f}, {label = "Genre"}]\n' + entries, f=rows))
    assert found(db, GENRES) == rows_of(pandas.DataFrame(films()).explode("genres").dropna(), "id", "genres")


@pytest.mark.parametrize(("name", "types"), [("genres", '{genres = "string[]"}'), ("genres:string[]", "{}")])
def test_a_declared_list_reaches_the_foreign_key(db, reader, name, types):
    plan = f"""nodes = [{{label = "F", key = "id", @f, types = {types}}}, {{label = "Genre"}}]
    foreign_keys = [{{type = "IN", from = "F", column = "genres", to = "Genre"}}]"""
    db.import_plan(write_plan("csv", plan, f=[{"id": "a", name: "Drama;Comedy"}, {"id": "b", name: None}]))
    assert found(db, GENRES) == Counter([("a", "Drama"), ("a", "Comedy")])


def test_lists_on_both_sides_link_every_pair_and_texts_beside_them_are_split(db):
    plan = """nodes = [{label = "P"}]
    relationships = [{type = "R", @m, from = "P", from_column = "a", to = "P", to_column = "b", to_split = ","}]"""
    rows = [{"a": ["x", "y"], "b": ["p,q", "r"], "n": 1}, {"a": "z", "b": "p, r", "n": 2}]
    db.import_plan(write_plan("jsonl", plan, m=rows))
    pairs = [("x", "p,q", 1), ("x", "r", 1), ("y", "p,q", 1), ("y", "r", 1), ("z", "p", 2), ("z", "r", 2)]
    assert found(db, "MATCH (a)-[r]->(b) RETURN a.id, b.id, r.n") == Counter(pairs)


@pytest.mark.parametrize("form", ["jsonl", "parquet"])
@pytest.mark.parametrize("value", [[{"name": "a"}], [["a"]], ["a"]])
@pytest.mark.parametrize("use", ["key", "part of a key", "foreign key", "endpoint"])
def test_no_list_or_map_becomes_the_text_of_a_key(db, form, value, use):
    plan = {
        "key": 'nodes = [{label = "F", key = "x", @f}]',
        "part of a key": 'nodes = [{label = "F", key = ["id", "x"], @f}]',
        "foreign key": 'nodes = [{label = "F", key = "id", @f}, {label = "X"}]\n'
        'foreign_keys = [{type = "R", from = "F", column = "x", to = "X"}]',
        "endpoint": 'nodes = [{label = "X"}]\n'
        'relationships = [{type = "R", @f, from = "X", from_column = "x", to = "X", to_column = "id"}]',
    }[use]
    done = db.import_plan(write_plan(form, plan, f=[{"id": "1", "x": value}]), bad_tolerance=1)
    if value == ["a"] and use in ("foreign key", "endpoint"):
        assert (done.relationships, done.bad_rows) == (1, 0)
    else:
        assert (done.relationships, done.bad_rows) == (0, 1)
        assert "a map" in done.reasons[0]
    assert not any("[" in key for key in db.execute("MATCH (x:X) RETURN x.id").column("x.id"))


# --- keys of several columns, direction and unknown values

COURSES = [{"module": m, "term": t, "room": f"{m}{t}", "floor": 1} for m in ("A", "A\x1f1", "B") for t in (1, 11)]
STUDENTS = [{"module": row["module"], "term": row["term"], "student": s} for row in COURSES for s in (7, 8)]
SCHOOL = """nodes = [
  {label = "Course", key = ["module", "term"], @courses},
  {label = "Student", key = ["module", "term", "student"], @students},
]
"""


@pytest.mark.usefixtures("small_parts")
def test_keys_of_several_columns_join_as_in_pandas(db, form, reader):
    plan = """foreign_keys = [
      {type = "HAS", from = "Student", column = ["module", "term"], to = "Course", reverse = true},
      {type = "IN", from = "Student", column = ["term", "module"], to = "Course", to_key = ["term", "module"]},
    ]
    [[relationships]]
    type = "SAT"
    @exams
    from = "Student"
    from_column = ["module", "term", "student"]
    to = "Course"
    to_column = ["module", "term"]
    """
    exams = [row | {"score": number} for number, row in enumerate(STUDENTS * 3)]
    students = [*STUDENTS, {"module": "A", "term": None, "student": 9}]
    done = db.import_plan(write_plan(form, SCHOOL + plan, courses=COURSES, students=students, exams=exams))
    joined = pandas.DataFrame(STUDENTS).merge(pandas.DataFrame(COURSES))
    assert found(db, "MATCH (c)-[:HAS]->(s) RETURN s.student, c.room") == rows_of(joined, "student", "room")
    assert found(db, "MATCH (s)-[:IN]->(c) RETURN s.student, c.room") == rows_of(joined, "student", "room")
    expected = rows_of(joined.merge(pandas.DataFrame(exams)), "student", "score", "room")
    assert found(db, "MATCH (s)-[r:SAT]->(c) RETURN s.student, r.score, c.room") == expected
    assert found(db, "MATCH ()-[r:SAT]->() RETURN DISTINCT keys(r) = ['score']") == Counter([(True,)])
    assert any("(:Course)-[:HAS]->(:Student)  by `module` + `term`" in note for note in done.notes)


def test_a_key_that_names_no_row_gets_a_warning_unless_the_link_expects_that(db, form):
    link = 'foreign_keys = [{type = "IN", from = "Student", column = ["module", "term"], to = "Course"%s}]'
    students = [*STUDENTS, {"module": "C", "term": 1, "student": 9}]
    with memoradb.open(None) as other:
        warned = other.import_plan(write_plan(form, SCHOOL + link % "", courses=COURSES, students=students))
    assert "in 1 row: " in "".join(warned.notes) and "there is no node ('C', '1') in `Course`" in "".join(warned.notes)
    done = db.import_plan(write_plan(form, SCHOOL + link % ", skip_unknown = true", courses=COURSES, students=students))
    assert (done.relationships, done.bad_rows) == (len(STUDENTS), 0) and done == warned
    assert "`IN`: `skip_unknown` left out 1 row without a known node" in done.notes and "warning" not in str(done.notes)


def test_a_part_of_a_key_may_be_written_as_pandas_does_beside_missing_values(db):
    link = 'foreign_keys = [{type = "IN", from = "Student", column = ["module", "term"], to = "Course", null = ["0"]}]'
    students = [{"module": "B", "term": "11.0", "student": 1}, {"module": "B", "term": "0", "student": 2}]
    db.import_plan(write_plan("csv", SCHOOL + link, courses=COURSES, students=students))
    assert found(db, "MATCH (s)-->(c) RETURN s.student, c.room") == Counter([(1, "B11")])


# --- several labels from one table


def credits(rows=150):
    rng = random.Random(2)
    made = []
    for number in range(rows):
        person = rng.randrange(rows // 4)
        name = f"name {person}" if rng.random() < 0.5 else None
        made.append({"person_id": person, "id": f"tm{rng.randrange(9)}", "name": name, "role": f"role {number}"})
    return made


CREDITS = """nodes = [
  {label = "Person", key = "person_id", columns = ["name"], @credits},
  {label = "Title", key = "id", columns = [], @credits},
]
relationships = [
  {type = "AS", from = "Person", from_column = "person_id", to = "Title", to_column = "id", columns = "role", @credits},
]
foreign_keys = [{type = "IN", from = "Person", column = "id", to = "Title"}]
"""


@pytest.mark.usefixtures("small_parts")
def test_rows_with_equal_keys_are_merged(db, form):
    plan = write_plan(form, CREDITS, credits=credits())
    counted = db.import_plan(plan, dry_run=True)
    assert db.import_plan(plan) == counted
    frame = pandas.DataFrame(credits())
    people = frame.groupby("person_id", as_index=False).first()
    assert found(db, "MATCH (p:Person) RETURN p.person_id, p.name") == rows_of(people, "person_id", "name")
    assert found(db, "MATCH (t:Title) RETURN t.id") == rows_of(frame.drop_duplicates("id"), "id")
    assert found(db, "MATCH (p)-[r:AS]->(t) RETURN p.person_id, t.id, r.role") == rows_of(
        frame, "person_id", "id", "role"
    )
    pairs = frame.drop_duplicates(["person_id", "id"])
    assert found(db, "MATCH (p)-[:IN]->(t) RETURN p.person_id, t.id") == rows_of(pairs, "person_id", "id")
    stored = "MATCH (n)-[r]-() UNWIND keys(n) + keys(r) AS key WITH key WHERE key = 'role' RETURN count(*)"
    assert db.execute(stored).rows == [(2 * len(frame),)]


def test_two_entries_of_a_label_share_their_nodes_and_rename_their_columns(db, form):
    plan = """nodes = [
      {label = "Airport", key = "origin", columns = {code = "origin", city = "origin_city"}, @flights},
      {label = "Airport", key = "dest", columns = {code = "dest", city = "dest_city"}, @flights},
    ]"""
    flights = [
        {"origin": "VIE", "origin_city": None, "dest": "OSL", "dest_city": "Oslo"},
        {"origin": "OSL", "origin_city": "Oslo", "dest": "VIE", "dest_city": "Wien"},
        {"origin": "OSL", "origin_city": "Oslo", "dest": None, "dest_city": None},
    ]
    db.import_plan(write_plan(form, plan, flights=flights))
    assert found(db, "MATCH (a) RETURN a.code, a.city, size(keys(a))") == Counter(
        [("VIE", "Wien", 2), ("OSL", "Oslo", 2)]
    )


def test_only_one_table_of_a_merged_label_needs_the_column_of_a_foreign_key(db, form):
    plan = """
        nodes = [
            {label = "Land", key = "id", columns = ["size"], @sizes},
            {label = "Land", key = "id", columns = [], @capitals},
            {label = "City"},
        ]
        foreign_keys = [{type = "HAS", from = "Land", column = "capital", to = "City"}]
    """
    sizes = [{"id": 1, "size": 5, "parts": [{"name": "north"}]}]
    done = db.import_plan(write_plan(form, plan, sizes=sizes, capitals=[{"id": 1, "capital": "Oslo"}]))
    assert db.execute("MATCH (land)-->(city) RETURN land.size, city.id").rows == [(5, "Oslo")]
    assert not any("`parts` is stored" in note for note in done.notes)


def test_merged_rows_that_disagree_or_lack_their_key_are_bad(db, form):
    rows = [{"id": 1, "n": -1}, {"id": 1, "n": -2}, {"id": None, "n": 3}, {"id": 1, "n": -1}]
    plan = write_plan(form, 'nodes = [{label = "P", key = "id", columns = ["n"], @p}]', p=rows)
    done = db.import_plan(plan, bad_tolerance=2)
    assert found(db, "MATCH (p) RETURN p.id, p.n") == Counter([(1, -1)])
    assert "`n` of `P` differs from an earlier row" in done.reasons[0] and "'1' has '-2' here" in done.reasons[0]
    assert "the key of `P` is missing" in done.reasons[1]


def test_merged_rows_must_agree_in_their_labels(db):
    rows = [{":ID": 1, ":LABEL": labels} for labels in ("A;B", "B;A", "C")]
    done = db.import_plan(write_plan("csv", "nodes = [{columns = [], @p}]", p=rows), bad_tolerance=1)
    assert (done.nodes, done.bad_rows) == (1, 1) and "`:LABEL`" in done.reasons[0]


# --- arrays of objects


def movies():
    rng = random.Random(3)
    made = []
    for number in range(30):
        people = rng.sample(range(12), rng.randrange(4))
        cast = [
            {"id": p, "name": f"n{p}", "as": {"role": f"r{number}"}, "awards": [{"year": p}] * (p % 3)} for p in people
        ]
        made.append({"id": number, "cast": cast})
    return made


@pytest.mark.usefixtures("small_parts")
@pytest.mark.parametrize(
    "link",
    [
        'foreign_keys = [{type = "IN", from = "M", each = "cast", column = "cast.id", to = "P", reverse = true, '
        'columns = {role = "cast.as.role"}}]',
        'relationships = [{type = "IN", @m, each = "cast", from = "P", from_column = "cast.id", to = "M", '
        'to_column = "id", to_key = "id", columns = {role = "cast.as.role"}}]',
    ],
)
def test_the_objects_of_an_array_are_rows(db, form, link):
    plan = """nodes = [
      {label = "M", columns = ["id"], @m},
      {label = "P", each = "cast", key = "cast.id", columns = ["cast.name"], @m},
    ]
    """
    db.import_plan(write_plan(form, plan + link, m=movies()))
    frame = pandas.json_normalize(movies(), "cast", ["id"], record_prefix="cast.")
    assert found(db, "MATCH (p:P) RETURN p.id, p.name") == rows_of(
        frame.drop_duplicates("cast.id"), "cast.id", "cast.name"
    )
    assert found(db, "MATCH (p)-[r]->(m) RETURN p.name, r.role, m.id") == rows_of(
        frame, "cast.name", "cast.as.role", "id"
    )


@pytest.mark.usefixtures("small_parts")
def test_items_without_a_key_are_nodes_that_link_to_the_objects_around_them(db, form):
    plan = """nodes = [
      {label = "M", key = "id", columns = [], @m}, {label = "Award", each = "cast.awards", @m}, {label = "P"},
    ]
    foreign_keys = [
      {type = "FOR", from = "Award", column = "id", to = "M"},
      {type = "TO", from = "Award", column = "cast.name", to = "P"},
    ]"""
    db.import_plan(write_plan(form, plan, m=movies()))
    frame = pandas.json_normalize(movies(), ["cast", "awards"], ["id", ["cast", "name"]])
    expected = rows_of(frame, "year", "id", "cast.name")
    assert found(db, "MATCH (m:M)<--(a:Award)-->(p:P) WHERE keys(a) = ['year'] RETURN a.year, m.id, p.id") == expected


def test_an_array_may_be_written_as_pandas_does_and_other_texts_are_bad(db):
    plan = """nodes = [{label = "F", key = "id", @f}, {label = "Genre"}]
    foreign_keys = [{type = "IN", from = "F", each = "genres", column = "genres", to = "Genre"}]"""
    rows = [{"id": 1, "genres": str(["Drama", "Bo's"])}, {"id": 2, "genres": "[]"}, {"id": 3, "genres": "a, b"}]
    done = db.import_plan(write_plan("csv", plan, f=rows), bad_tolerance=1)
    assert found(db, GENRES) == Counter([(1, "Drama"), (1, "Bo's")])
    assert done.reasons[0].startswith("f.csv:4: `genres` is no array")


def test_members_keep_their_types(db):
    from datetime import date

    rows = [{"id": 1, "visits": [{"id": 5, "on": date(2020, 1, 2), "tags": ["a"], "notes": [{"a": 1}]}]}]
    db.import_plan(
        write_plan("parquet", 'nodes = [{label = "V", each = "visits", key = ["id", "visits.id"], @v}]', v=rows)
    )
    statement = "MATCH (v) RETURN v.id, v.`visits.id`, v.on.year, v.tags, v.notes"
    assert db.execute(statement).rows == [(1, 5, 2020, ["a"], '[{"a":1}]')]


@pytest.mark.parametrize(
    ("entries", "message"),
    [
        ('{type = "R", from = "M", column = ["id", "n"], to = "M"}', "by 2 of its columns, but their key has 1"),
        ('{type = "R", from = "M", column = [], to = "M"}', "at least one column"),
        ('{type = "R", from = "M", column = "n", to = "M", split = ""}', "a split needs"),
        ('{type = "R", from = "M", each = "n", column = "n", to = "M"}', "no row of m.jsonl has an array"),
        ('{type = "R", from = "M", each = "cast", column = "cast", to = "M"}', "their members: `cast.id`"),
        ('{type = "R", from = "M", each = "cast", column = "cast.di", to = "M"}', "Did you mean `cast.id`"),
        ('{type = "R", from = "C", column = "n", to = "M"}', "`reverse = true`"),
        ('{type = "R", from = "C", column = "names", to = "M"}', "is an object, whose members"),
        ('{type = "R", from = "M", column = "cast.id", to = "M"}', 'add each = "cast"'),
    ],
)
def test_a_wrong_entry_is_refused_with_its_line(db, entries, message):
    plan = f'nodes = [{{label = "M", key = "id", @m}}, {{label = "C", @c}}]\nforeign_keys = [\n{entries},\n]'
    with pytest.raises(ArgumentError, match=r"plan\.toml:4: ") as raised:
        db.import_plan(
            write_plan("jsonl", plan, m=[{"id": 1, "n": 1, "cast": [{"id": 1}]}], c=[{"names": {"sv": "A"}}])
        )
    assert message in f"{raised.value.message} {raised.value.hint}"


def test_a_saved_plan_keeps_what_its_entries_say(form):
    plan = plan_file.load(
        write_plan(form, CREDITS.replace('"id", to = "T', '["id"], reverse = true, to = "T'), credits=credits())
    )
    plan_file.save(plan, "saved.toml", {})
    assert plan_file.load("saved.toml").identity() == plan.identity()


# --- interruptions


def test_an_interrupted_import_is_resumed_under_another_memory_limit(monkeypatch):
    monkeypatch.setattr(fitting, "FREE_BYTES_MIN", 50_000)
    monkeypatch.setattr(text_blocks, "BLOCK_BYTES", 400_000)
    rows = [row | {"name": row["name"] and row["name"][-1] * 900, "role": "any"} for row in credits(2_000)]
    plan = write_plan("csv", CREDITS, credits=rows)
    with memoradb.open(None) as db:
        db.import_plan(plan)
        expected = content(db)
    commit = Ledger.commit
    for stop in count(1, 5):
        commits = count()

        def failing(ledger, writer, record, commits=commits, stop=stop):
            if next(commits) == stop:
                raise DiskFull("The disk is full.")
            commit(ledger, writer, record)

        with (
            monkeypatch.context() as patch,
            memoradb.open(f"db{stop}", memory_limit="700kB", durability="relaxed") as db,
        ):
            patch.setattr(Ledger, "commit", failing)
            try:
                db.import_plan(plan)
                assert content(db) == expected and stop > 6
                break
            except DiskFull:
                pass
        with memoradb.open(f"db{stop}", durability="relaxed") as db:
            db.import_plan(plan, resume=True)
            assert content(db) == expected
