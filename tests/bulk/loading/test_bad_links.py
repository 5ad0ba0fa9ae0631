"""A foreign key that names no row stops nothing. Other bad links refuse the import, which then leaves nothing."""

from pathlib import Path

import pytest

from memoradb.core.errors import TooManyBadRows

TABLES = {"films": "id,title\n1,A\n2,B\n", "shows": "id,film_id\n1,1\n2,8\n3,9\n4,2\n5,\n"}
KEYLESS = 'id,film_id,hall\n,1,\n2,1,""\n3,2,east\n'
LINK = "OF=Shows.film_id:Films"
NODES = """nodes = [
    {label = "Film", key = "id", files = "films.csv"},
    {label = "Show", key = "id", files = "shows.csv"},
    {label = "Keyless", key = "id", files = "keyless.csv"},
    {label = "Hall"},
]"""
PLANS = {
    "a foreign key": 'foreign_keys = [{type = "OF", from = "Show", column = "film_id", to = "Film"}]',
    "another key": 'foreign_keys = [{type = "OF", from = "Film", column = "title", to = "Show", to_key = "film_id"}]',
    "a reversed link": 'foreign_keys = [{type = "AT", from = "Show", column = "film_id", to = "Film", reverse = true}]',
    "a split text": 'foreign_keys = [{type = "OF", from = "Show", column = "film_id", to = "Film", split = ","}]',
    "two columns": """foreign_keys = [
        {type = "OF", from = "Show", column = ["id", "film_id"], to = "Film", to_key = ["id", "title"]}]""",
    "rows without a key, where unknown values are expected": """foreign_keys = [
        {type = "OF", from = "Keyless", column = "film_id", to = "Film", skip_unknown = true}]""",
    "an empty text for a new label": 'foreign_keys = [{type = "IN", from = "Keyless", column = "hall", to = "Hall"}]',
    "a table": """relationships = [
        {type = "OF", from = "Show", from_column = "id", to = "Film", to_column = "film_id", files = "shows.csv"}]""",
}


@pytest.fixture(autouse=True)
def _in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, text in TABLES.items():
        Path(f"{name}.csv").write_text(text)
    Path("keyless.csv").write_text(KEYLESS)


def is_untouched(db):
    return not db.execute("MATCH (n) RETURN n").rows and not db._storage.snapshot().notes


def test_a_value_that_names_no_row_stays_and_is_counted_and_shown(db, load):
    done = load(TABLES, foreign_keys=LINK)
    assert (done.nodes, done.relationships, done.bad_rows) == (7, 2, 0)
    (warning,) = (note for note in done.notes if note.startswith("warning"))
    assert "in 2 rows" in warning and "no node '8'" in warning
    assert db.execute("MATCH (s:Shows) WHERE NOT (s)-->() RETURN count(s.film_id)").value() == 2


def test_the_links_of_a_bad_row_are_no_further_bad_rows(db):
    Path("shows.csv").write_text("id,film_id,seats\n1,1,5\n2,2,x\n")
    nodes = NODES.replace('"shows.csv"', '"shows.csv", types = {seats = "long"}')
    Path("plan.toml").write_text(f"{nodes}\n{PLANS['a foreign key']}")
    assert db.import_plan("plan.toml", dry_run=True).bad_rows == 1


@pytest.mark.parametrize("links", PLANS)
def test_a_plan_is_refused_exactly_if_its_dry_run_exceeds_the_tolerance(db, links):
    Path("plan.toml").write_text(f"{NODES}\n{PLANS[links]}")
    counted = db.import_plan("plan.toml", dry_run=True)
    assert bool(counted.bad_rows) == (links in ("a table", "rows without a key, where unknown values are expected"))
    if counted.bad_rows:
        with pytest.raises(TooManyBadRows, match=rf"(?s)bad_tolerance={counted.bad_rows}.*Nothing was imported"):
            db.import_plan("plan.toml", bad_tolerance=counted.bad_rows - 1, bad_rows="bad.csv")
        assert is_untouched(db) and len(Path("bad.csv").read_text().splitlines()) == 1 + counted.bad_rows
    assert db.import_plan("plan.toml", bad_tolerance=counted.bad_rows) == counted


def test_nodes_that_the_database_has_count_as_known(db):
    db.execute("UNWIND [1, 2, 8, 9] AS id CREATE (:Films {id: id})")
    assert db.import_csv("shows.csv", foreign_keys=LINK, match={"Films": "Films.id"}).relationships == 4


@pytest.mark.parametrize("reverse", ["true", "false"])
@pytest.mark.parametrize(
    ("column", "target", "cause"),
    [("film_id", "Film", "the key of `Keyless` is missing"), ("hall", "Hall", "`hall` is an empty text")],
)
def test_a_foreign_key_without_an_id_says_which_side_lacks_it(db, column, target, cause, reverse):
    entry = f'type = "OF", from = "Keyless", column = "{column}", to = "{target}", reverse = {reverse}'
    Path("plan.toml").write_text(f"{NODES}\nforeign_keys = [{{{entry}}}]")
    done = db.import_plan("plan.toml", dry_run=True)
    (reason,) = (text for text in (*done.reasons, *done.notes) if "keyless.csv:" in text and "`OF`" in text)
    assert cause in reason and "`OF`" in reason


@pytest.mark.parametrize(("column", "warns"), [("title", True), ("id", False)])
def test_a_link_that_skips_every_row_gets_a_warning(db, column, warns):
    entry = f'type = "AT", from = "Film", column = "{column}", to = "Keyless", skip_unknown = true'
    Path("plan.toml").write_text(f"{NODES}\nforeign_keys = [{{{entry}}}]")
    assert any("no row made a link" in note for note in db.import_plan("plan.toml").notes) == warns


def test_a_link_that_never_matches_is_blamed_instead_of_the_tolerance(db):
    link = PLANS["a table"].replace('"film_id"', '"film_id", to_key = "title"')
    Path("plan.toml").write_text(f"{NODES}\n{link}")
    with pytest.raises(TooManyBadRows) as caught:
        db.import_plan("plan.toml")
    assert "plan.toml:7: no row made a link" in caught.value.hint and "tolerance" not in caught.value.hint
