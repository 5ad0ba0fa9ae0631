"""An import reports the values that existing indexes leave out."""

from pathlib import Path

import memoradb
from tests.cli.command import memoradb as command

THREE = "OPTIONS {indexConfig: {`vector.dimensions`: 3}}"
CAUSE = "It takes vectors of 3 dimensions, but `e` has vectors of 2 dimensions."


def test_the_command_reports_one_short_vector_among_many(tmp_path: Path) -> None:
    with memoradb.open(tmp_path / "d") as db:
        db.execute(f"CREATE VECTOR INDEX i FOR (n:A) ON (n.e) {THREE}")
    (tmp_path / "n.csv").write_text("e:float[],:LABEL\n" + "1;2;3,A\n" * 1_500 + "1;2,A;B\n,A\n1;2,B\n")
    result = command("import", "--data", tmp_path / "d", "--nodes", tmp_path / "n.csv")
    assert result.exit_code == 0
    assert f"The index `i` leaves out 1 of 1,501 imported values. {CAUSE}" in result.stderr


def test_relationships_are_reported_and_earlier_values_are_not(tmp_path: Path) -> None:
    (tmp_path / "n.csv").write_text(":ID,e:vector\na,1;2;3\n")
    (tmp_path / "r.csv").write_text(":START_ID,:END_ID,e:vector\na,a,1;2\na,a,1;2;3\n")
    with memoradb.open() as db:
        db.execute(f"CREATE VECTOR INDEX nodes FOR (n:A) ON (n.e) {THREE}")
        db.execute(f"CREATE VECTOR INDEX edges FOR ()-[r:A]-() ON (r.e) {THREE}")
        db.execute("CREATE INDEX FOR (n:A) ON (n.e)")
        db.execute("CREATE (:A {e: [1.0]})")
        done = db.import_csv(nodes={"A": tmp_path / "n.csv"}, relationships={"A": tmp_path / "r.csv"})
    said = [note for note in done.notes if "leaves out" in note]
    assert said == [f"The index `edges` leaves out 1 of 2 imported values. {CAUSE}"]
