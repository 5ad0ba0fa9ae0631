"""Which notifications reach a Python program as warnings, how results show them, and what they cost."""

import warnings

import pytest

import memoradb
from tests.memql.work import calls

pytestmark = pytest.mark.filterwarnings("error::memoradb.QueryWarning")

WRONG_ARROW = "MATCH (s:Sale)<-[:AT]-(:Shop) RETURN s"
WRONG_TYPE = "MATCH (s:Sale) WHERE s.day >= date('2024-01-01') RETURN s"


@pytest.fixture(params=["batches", "compiled"])
def db(request):
    with memoradb.open() as db:
        if request.param == "compiled":
            db.query_engine.compiler.hot_runs = 0
        db.execute(
            "CREATE (shop:Shop {name: 'North', home: 1}) WITH shop UNWIND range(1, 3) AS i "
            "CREATE (:Sale {id: i, day: localdatetime('2024-02-01T00:00'), town: 'Lund'})-[:AT {till: '1'}]->(shop)"
        )
        yield db


def warned(runner, text):
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        runner.execute(text)
    return [str(warning.message) for warning in caught if warning.category is memoradb.QueryWarning]


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        (WRONG_TYPE, "Write localdatetime"),
        (WRONG_ARROW, "Turn the arrow"),
        ("MATCH (s:Sale {town: 'lund'}) RETURN s", "Case and accents count"),
        ("MATCH (s:Sale) RETURN s.name", "has the property `name`"),
        ("MATCH ()-[a:AT]->() WHERE a.id > 1 RETURN count(*)", "No relationship of the type `AT`"),
        ("MATCH ()-[a:AT]->() WHERE a.till > 0 RETURN count(*)", "Relationships `AT` have STRING"),
        ("MATCH (s:Sale) WHERE s.twon IS NULL RETURN s.id", "Did you mean `town`"),
        ("MATCH (s:Sale) WHERE s.town = null RETURN s", "IS NULL"),
        ("MATCH (s:Sale) RETURN s.day.colour", "has no part"),
    ],
)
def test_a_likely_mistake_warns_once_and_is_shown_with_its_result(db, text, advice):
    with pytest.warns(memoradb.QueryWarning, match=advice) as caught:
        result = db.execute(text)
    assert [warning.filename for warning in caught] == [__file__]
    assert [shown.count(advice) for shown in (str(result), repr(result), result._repr_html_())] == [1, 1, 1]


def test_markup_in_a_note_stays_text(db):
    db.execute("CREATE (:Page {title: $title})", {"title": "<B>$x$</B>\x1b"})
    with pytest.warns(memoradb.QueryWarning):
        result = db.execute("MATCH (p:Page {title: $title}) RETURN p", {"title": "<b>$x$</b>\x1b"})
    note = result._repr_html_().partition("<pre")[2]
    assert "&lt;B&gt;$x$" in note and "<b>" not in note.lower() and "\x1b" not in str(result)


def test_a_program_that_starts_on_an_empty_database_sees_no_warning():
    program = [
        "CREATE VECTOR INDEX faces IF NOT EXISTS FOR (u:User) ON u.face",
        "MATCH (u:User {id: 1})-[:WROTE]->(p:Post) WHERE p.at > date() RETURN u.name, p.title",
        "MERGE (u:User {id: 1}) SET u.created_at = 1, u.line1 = 'x'",
        "MATCH (u:User) WHERE u.deleted_at IS NULL RETURN u.updated_at, u.line2",
        "MATCH (u:User) SEARCH u IN (VECTOR INDEX faces FOR [1, 2] LIMIT 1) RETURN u",
        "MATCH (u:User) SET u.lock = 1",
        "MATCH (u:User) REMOVE u.lock",
        "MATCH (u:User {lock: 1}) RETURN u",
        "CREATE (:Post {deleted_at: 2})",
    ]
    with memoradb.open() as db:
        assert [text for text in program * 2 if warned(db, text)] == []


@pytest.mark.parametrize(
    "rest",
    [
        "WHERE s.name IS NULL RETURN s.id",
        "WHERE s.name IS NOT NULL RETURN s.name",
        "WHERE s.name = 'x' OR s.name IS NULL RETURN s {.name}",
        "RETURN COALESCE(toLower(s.name), s.town)",
        "WITH s.name AS name WHERE name IS NULL RETURN name",
    ],
)
def test_a_property_that_is_read_as_optional_gets_no_notification(db, rest):
    assert not db.execute(f"MATCH (s:Sale) {rest}").summary.notifications


def test_a_rare_type_is_told_apart_from_the_many_owners_of_a_key(db):
    many = "UNWIND range(1, 3000) AS i CREATE ()-[:PAID {year: i}]->()"
    for text in (many, "CREATE ()-[:WON {year: 1}]->()", many):
        db.execute(text)
    for _ in range(2):
        assert warned(db, "MATCH ()-[r:AT]->() RETURN r.year")
        assert not warned(db, "MATCH ()-[r:WON]->() RETURN r.year")


def test_only_the_tested_property_is_optional(db):
    assert len(warned(db, "MATCH (s:Sale)-->(p:Shop) RETURN s.home, coalesce(p.name, s.town), s.name")) == 2


@pytest.mark.parametrize("is_committed", [False, True])
@pytest.mark.parametrize(
    ("text", "write"),
    [
        (WRONG_ARROW, "MATCH (s:Sale {id: 2})-->(p) CREATE (p)-[:AT]->(s)"),
        (WRONG_ARROW, "MATCH (s:Sale {id: 2})-->(p) SET p:Sale, s:Shop"),
        (WRONG_TYPE, "MATCH (s:Sale {id: 2}) SET s.day = date()"),
        (WRONG_TYPE, "CREATE (:Sale {day: date()})"),
    ],
)
def test_a_warning_ends_when_the_data_refutes_it(db, text, write, is_committed):
    db.execute("UNWIND range(1, 2000) AS i CREATE ()-[:OTHER]->()")  # so that the write causes no new plan
    assert warned(db, text)
    with db.transaction() as transaction:
        runner = db if is_committed else transaction
        runner.execute(write)
        assert not warned(runner, text)


@pytest.mark.parametrize("read", ["s.name", "s.nothing", "s.removed", "COUNT { (s)-[:NONE]->(:Nobody) }"])
def test_the_cost_of_a_notification_does_not_grow_with_the_transaction(db, read, monkeypatch):
    db.execute("MATCH (s:Sale) SET s.removed = 1")
    db.execute("MATCH (s:Sale) REMOVE s.removed")
    engine, costs = db.query_engine, []
    transaction = engine.begin()
    view = transaction.overlay
    prepared = engine.prepare(f"MATCH (s:Sale) RETURN {read}", view)
    for writes in (1, 30):
        for _ in range(writes):
            engine.execute("CREATE (:Shop {name: 'x'})-[:NEAR]->()", transaction=transaction)
        assert prepared.current(view)
        with monkeypatch.context() as patch:
            patch.setattr(type(view.base), "property", None)  # no value is read again
            costs.append(calls(lambda: prepared.current(view)))
    transaction.rollback()
    assert costs[0] == costs[1]


@pytest.mark.parametrize("key", ["Order Date", "Sub-Category", "Credit Limit", "Price ($)", "2020", "Größe in cm"])
@pytest.mark.parametrize("form", ["(s) RETURN s.KEY", "(s) WHERE s.'KEY' = 1 RETURN 2", "(s {KEY: 1}) RETURN s"])
def test_an_error_names_the_stored_key_with_its_backticks(db, key, form):
    db.execute("CREATE (:Sale $map)", {"map": {key: 1}})
    with pytest.raises(memoradb.MemoraDBError) as caught:
        db.execute("MATCH " + form.replace("KEY", key))
    assert f"backticks: `{key}`" in caught.value.hint


@pytest.mark.parametrize("key", ["home.city", "work.place.city", "addr:city", "top-10"])
def test_a_warning_names_the_stored_key_with_its_backticks(db, key):
    db.execute("CREATE (:Sale $map)", {"map": {"home.zip": 1, "work.hours": 1, key: 1}})
    (message,) = warned(db, f"MATCH (s:Sale) RETURN s.{key}")
    assert f"backticks: `{key}`" in message


def test_a_key_of_another_space_is_not_named(db):
    db.execute("CREATE (:Sale {space: 'bo', `Secret Plan`: 1})")
    with pytest.raises(memoradb.MemoraDBError) as caught:
        db.restricted("ada").execute("MATCH (s) RETURN s.Secret Plan")
    assert "backticks" not in caught.value.hint
