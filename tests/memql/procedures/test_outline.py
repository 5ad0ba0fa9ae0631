"""Names in the schema text."""

import pytest

import memoradb


@pytest.mark.parametrize("name", ["a\n# Indexes", "a\x1b\x9b\u202e\u200b\U000e0041", "a``) b", "a " * 2_000], ids=len)
def test_a_name_cannot_forge_hide_or_crowd_out_text(name: str) -> None:
    with memoradb.open() as database:
        database.execute("CREATE (n:`@` {`@`: 1})-[:`@`]->(n)".replace("@", name))
        database.execute("CREATE INDEX `@` FOR (n:`@`) ON (n.`@`)".replace("@", name))
        lines = "\n".join(database.execute("CALL db.schema.outline()").column("line")).splitlines()
    assert len(lines) == 8
    assert all(line.isprintable() and line.count("`") % 2 == 0 and len(line) < 2_000 for line in lines)


def test_a_node_without_labels_and_properties_gets_no_line():
    with memoradb.open() as db:
        db.execute("CREATE (), (:A)")
        shown = str(db.execute("CALL db.schema.outline()").rows)
    assert "(:A) 1 nodes" in shown and "() 1 nodes" not in shown
