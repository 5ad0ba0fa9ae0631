"""Compare an imported graph with what its database computes. ``execute`` runs SQL and returns a cursor."""

from collections import Counter


def check_types(db, execute, address, types, others):
    """Each of the ``types`` gives the same result in SQL and in MemQL, and the report names each of the ``others``."""
    for number, (type, (value, _, _)) in enumerate(types.items()):
        execute(f"CREATE TABLE t{number} (v {type})")
        execute(f"INSERT INTO t{number} VALUES ({value}), (NULL)")
    execute(f"CREATE TABLE other ({', '.join(f'c{number} {type}' for number, type in enumerate(others))})")
    notes = "\n".join(db.import_tables(address).notes)
    assert not [type for number, type in enumerate(others) if f"`c{number}` (" not in notes]
    differences = {}
    for number, (type, (_, in_sql, in_memql)) in enumerate(types.items()):
        (expected,) = execute(f"SELECT {in_sql} FROM t{number} WHERE v IS NOT NULL").fetchone()
        found = db.execute(f"MATCH (n:T{number}) WHERE n.v IS NOT NULL RETURN {in_memql}").rows
        if found != [(expected,)]:
            differences[type] = found, expected
    assert not differences


def check_links(db, execute, address, key, column, keys, values, condition="t.k = s.k"):
    """A foreign key from a ``column`` to a ``key`` gives the pairs of its join, and every row comes in."""
    execute(f"CREATE TABLE target (k {key} PRIMARY KEY, n integer)")
    execute(f"CREATE TABLE source (k {column}, n integer, FOREIGN KEY (k) REFERENCES target (k))")
    for table, rows in (("target", keys), ("source", values)):
        for number, row in enumerate(rows.replace("), (", ")\n(").splitlines()):
            execute(f"INSERT INTO {table} VALUES ({row[1:-1]}, {number})")
    pairs = execute(f"SELECT s.n, t.n FROM source s JOIN target t ON {condition}").fetchall()
    assert db.import_tables(address).nodes == keys.count("), (") + values.count("), (") + 2
    assert pairs and Counter(db.execute("MATCH (s)-->(t) RETURN s.n, t.n").rows) == Counter(pairs)
