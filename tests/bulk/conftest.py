"""An empty database for each test, both CSV readers, and tables in each format."""

import io
import json
from csv import DictReader
from pathlib import Path

import pytest

import memoradb
from memoradb.bulk.readers.csv import reader as csv


@pytest.fixture
def db():
    with memoradb.open(None) as database:
        yield database


@pytest.fixture(params=["pyarrow", "plain"])
def reader(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> str:
    """Run the test with both the pyarrow reader and the plain one."""
    if request.param == "pyarrow":
        pytest.importorskip("pyarrow")
    else:
        monkeypatch.setattr(csv, "arrow_blocks", lambda *_: None)
    return request.param


@pytest.fixture(params=["csv", "parquet", "json files", "json object"])
def load(request, db, tmp_path, monkeypatch):
    """Save CSV texts as the tables of a folder or of a JSON object, and import that."""
    monkeypatch.chdir(tmp_path)
    Path("in").mkdir()

    def run(tables, **options):
        rows = {
            name: [
                {k: json.loads(v) if v.isdigit() and v[0] != "0" else v or None for k, v in row.items()}
                for row in found
            ]
            for name, found in ((name, DictReader(io.StringIO(text))) for name, text in tables.items())
        }
        if request.param == "json object":
            path = Path("in.json" if len(rows) > 1 else f"{min(rows)}.json")  # a lone table is named after its file
            path.write_text(json.dumps(rows))
            return db.import_jsonl(path, **options)
        for name, text in tables.items():
            if request.param == "parquet":
                pandas = pytest.importorskip("pandas")
                pandas.read_csv(io.StringIO(text), dtype=str).to_parquet(f"in/{name}.parquet")
            elif request.param == "csv":
                Path(f"in/{name}.csv").write_text(text)
            else:
                Path(f"in/{name}.json").write_text(json.dumps(rows[name]))
        method = {"csv": db.import_csv, "parquet": db.import_tables, "json files": db.import_jsonl}[request.param]
        return method("in", **options)

    return run
