"""A few rows that refer to no node do not change what a table is taken for."""

import random

import pytest

CODES = [f"A{letter}X" for letter in "BCDEFG"]
NODES = {
    "by key": "code,city\n" + "".join(f"{code},In {code}\n" for code in CODES),
    "by another column": "id,code\n" + "".join(f"{number},{code}\n" for number, code in enumerate(CODES)),
}


def edges(header: str, unknown: list[str]) -> str:
    chance = random.Random(1)
    rows = [",".join(chance.sample(CODES, 2)) for _ in range(300)] + [f"{CODES[0]},{code}" for code in unknown]
    return "\n".join((header, *rows, ""))


@pytest.mark.parametrize("unknown", [[f"Z{i}Z" for i in range(10)], [str(900 + i) for i in range(10)]])
@pytest.mark.parametrize(
    ("nodes", "name", "header"),
    [
        ("by another column", "edges", "source,target"),
        ("by another column", "edges", "a,b"),
        ("by key", "routes", "from,to"),
        ("by key", "routes", "origin,destination"),
        ("by key", "routes", "a,b"),
    ],
)
def test_ten_dangling_rows_among_few_nodes_are_bad_rows(load, nodes, name, header, unknown):
    done = load({"airports": NODES[nodes], name: edges(header, unknown)}, bad_tolerance=10)
    assert (done.nodes, done.relationships, done.bad_rows) == (6, 300, 10)


def test_a_table_with_many_unknown_ends_stays_nodes(load):
    done = load({"airports": NODES["by key"], "routes": edges("a,b", [f"Z{i}Z" for i in range(100)])})
    assert (done.nodes, done.relationships) == (406, 0)


def test_dangling_rows_do_not_hide_the_key_that_would_link_a_table(load):
    routes = edges("source,target", [f"Z{i}Z" for i in range(10)]).replace(f"{CODES[0]},Z", "Y,Z")
    done = load({"airports": NODES["by another column"], "routes": routes})
    assert any("by `source` = `code`" in note for note in done.notes)
