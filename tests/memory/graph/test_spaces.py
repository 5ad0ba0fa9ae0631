"""The spaces in which an operation searches and writes, for each kind of caller."""

import pytest

import memoradb
from memoradb.core.caller import Caller
from memoradb.core.errors import MemQLError
from memoradb.core.spaces import ALL, Spaces, SpaceSet
from memoradb.memory.memory import Memory
from memoradb.memql.options import Options

NAMES = ["", "ada", "board", "team"]
OUTSIDE_BOARD = ALL - SpaceSet.of("board")
TENANT = Spaces.of(["ada", ""], "team")


@pytest.fixture
def db():
    with memoradb.open() as database:
        database.memory.store_all([{"content": f"Tea in `{name}`", "space": name or None} for name in NAMES])
        yield database


def memory_of(db, spaces):
    return Memory(lambda text, given: db.execute(text, given, options=Options(caller=Caller(spaces=spaces))))


@pytest.mark.parametrize(
    ("rights", "named", "expected"),
    [
        (None, {}, [""]),
        (None, {"space": "ada", "spaces": ["team", "ada"]}, ["ada", "team"]),
        (Spaces(home="ada"), {}, ["ada"]),
        (Spaces(write=SpaceSet.of("ada"), home="ada"), {}, ["ada"]),
        (TENANT, {}, ["", "ada", "team"]),
        (TENANT, {"space": ""}, [""]),
        (TENANT, {"space": "board"}, []),
        (TENANT, {"spaces": ["board", "team"]}, ["team"]),
        (Spaces(OUTSIDE_BOARD, OUTSIDE_BOARD), {}, ["", "ada", "team"]),
    ],
)
def test_a_search_has_the_named_spaces_or_else_all_of_a_limited_caller_or_else_the_home(db, rights, named, expected):
    assert sorted(found.space or "" for found in memory_of(db, rights).recall("tea", **named)) == expected


@pytest.mark.parametrize(
    ("rights", "named", "expected"),
    [(None, None, None), (None, "ada", "ada"), (TENANT, None, "ada"), (TENANT, "", None), (Spaces.of(""), None, None)],
)
def test_a_memory_and_what_is_around_it_go_into_the_named_space_or_else_home(db, rights, named, expected):
    memory_of(db, rights).store("Cake", space=named, session="s", about="Bo")
    spaces = "MATCH (m:Memory {content: 'Cake'})--(around) RETURN m.space, around.space"
    assert [tuple(row) for row in db.execute(spaces).rows] == [(expected, expected)] * 2


@pytest.mark.parametrize(
    ("rights", "named", "where", "hint"),
    [
        (Spaces.of(["bo", "ada"], "team"), "team", "the space `team`", "It may write in `ada`, `bo`."),
        (Spaces.of((), "team"), None, "the default space", None),
        (Spaces(ALL, OUTSIDE_BOARD), "board", "the space `board`", None),
    ],
)
def test_a_refused_write_names_the_spaces_that_may_be_written(db, rights, named, where, hint):
    with pytest.raises(MemQLError, match=f"may not write in {where}") as raised:
        memory_of(db, rights).store("Cake", space=named)
    assert raised.value.hint == hint


@pytest.mark.parametrize(
    ("rights", "changed"),
    [(None, ["ada", "team"]), (Spaces(home="ada"), ["ada", "team"]), (Spaces.of(["ada", "team"]), ["ada"])],
)
def test_a_limited_caller_that_names_no_space_joins_names_only_at_home(db, rights, changed):
    for space in ("ada", "team"):
        db.memory.store("Robert sails", about="Robert", space=space)
    memory_of(db, rights).join_names("Robert", "Bob")
    joined = "MATCH (e:Entity {name: 'Robert'}) WHERE e.aliases IS NOT NULL RETURN e.space AS space ORDER BY space"
    assert db.execute(joined).column("space") == changed
