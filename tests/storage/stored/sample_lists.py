"""A store with typed lists, and its backup. ``python sample_lists.py FOLDER`` makes both, and the answers."""

import json
import shutil
import sys
from pathlib import Path

import memoradb

NAME = "typed-lists"
CREATE = """UNWIND range($first, $first + $count - 1) AS i
CREATE (:Film {no: i, tags: ['t' + i % 7, 'é' + i % 3, ''][..i % 4],
               years: CASE WHEN i % 5 > 0 THEN [i, -i * 1000000007] END})"""


def make(folder):
    with memoradb.open(folder / "open") as db:
        db.execute(CREATE, {"first": 0, "count": 700})
        db.execute("MATCH (f:Film {no: 1}) SET f.tags = [true], f.years = f.years + 2027")
        db.checkpoint()
        db.execute(CREATE, {"first": 700, "count": 100})
        db.execute("MATCH (f:Film) WHERE f.no % 6 = 0 SET f.tags = f.tags + 'later'")
        shutil.copytree(folder / "open", folder / "db")  # before closing writes another checkpoint
        memoradb.Backup(folder / "backup").update(folder / "open")
    shutil.rmtree(folder / "open")


def answers(db):
    for prefix in ("", "AS OF TRANSACTION 1 "):
        yield list(map(list, db.execute(f"{prefix}MATCH (f:Film) RETURN f.tags, f.years ORDER BY f.no").rows))


if __name__ == "__main__":
    make(Path(sys.argv[1]))
    shutil.copytree(Path(sys.argv[1], "db"), Path(sys.argv[1], "copy"))
    with memoradb.open(Path(sys.argv[1], "copy")) as db:
        print(*(json.dumps(answer, separators=(",", ":")) for answer in answers(db)), sep="\n")
