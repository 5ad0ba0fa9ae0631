"""A minimal program: create a small in-memory graph and query its paths.

python examples/quickstart.py
"""

import memoradb


def main() -> None:
    """Create a graph and query it."""
    with memoradb.open() as db:
        db.execute("CREATE (:Person {name: 'Ada'})-[:KNOWS]->(:Person {name: 'Bo'})-[:KNOWS]->(:Person {name: 'Cy'})")
        for name, hops in db.execute(
            "MATCH path = (:Person {name: $name})-[:KNOWS*]->(p) RETURN p.name, length(path) ORDER BY length(path)",
            {"name": "Ada"},
        ):
            print(f"Ada reaches {name} in {hops} step{'' if hops == 1 else 's'}")


if __name__ == "__main__":
    main()
