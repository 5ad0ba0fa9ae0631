"""An entry with `each` pays only for the members that it uses."""

import pytest

from memoradb.bulk.mapping import nested_arrays
from memoradb.core.errors import ArgumentError
from tests.bulk.saved_tables import write_plan

PLAN = """nodes = [
  {label = "Film", @films, key = "id", columns = []},
  {label = "Person", @films, each = "cast", key = "cast.id", columns = ["cast.name"]},
]
foreign_keys = [{type = "HAS", from = "Film", each = "cast", column = "cast.id", to = "Person"}]
"""
VOTES = {"flat": lambda i: {f"u{i}": 1}, "deep": lambda i: {f"d{i % 40}": {f"u{i // 40}": 1}}}
COUNT = nested_arrays.MEMBERS_MAX + 100


@pytest.fixture(autouse=True)
def _in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def films(votes):
    return [{"id": i, "cast": [{"id": i % 9, "name": f"P{i % 9}", "votes": VOTES[votes](i)}]} for i in range(COUNT)]


@pytest.mark.parametrize("form", ["csv", "jsonl", "database"])
@pytest.mark.parametrize("votes", VOTES)
def test_members_that_no_entry_uses_get_no_column(db, monkeypatch, form, votes):
    built = set()
    items = nested_arrays.Items
    monkeypatch.setattr(
        nested_arrays, "Items", lambda *parts: built.update(filter(parts[1].get, parts[1])) or items(*parts)
    )
    done = db.import_plan(write_plan(form, PLAN, films=films(votes)))
    assert (done.nodes, done.relationships) == (COUNT + 9, COUNT)
    assert "cast.name" in built and not [name for name in built if name.startswith("cast.votes.")]


@pytest.mark.parametrize("votes", VOTES)
def test_the_limit_on_stored_members_counts_all_depths_and_names_the_way_out(db, votes):
    with pytest.raises(ArgumentError, match="more than 1,000 different members") as raised:
        db.import_plan(write_plan("jsonl", PLAN.replace(', columns = ["cast.name"]', ""), films=films(votes)))
    assert "`columns`" in raised.value.hint
