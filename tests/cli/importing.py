"""Write files, run `memoradb memory import` on them, and see what it stored."""

import json
import zipfile
from pathlib import Path

import pytest

from memoradb import open as open_database
from tests.cli.command import memoradb


@pytest.fixture(autouse=True)
def db(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with open_database(tmp_path / "data", durability="relaxed") as db:
        yield db


def write(name, content):
    Path(name).parent.mkdir(exist_ok=True)
    content = content if isinstance(content, str | bytes) else json.dumps(content)
    Path(name).write_bytes(content.encode() if isinstance(content, str) else content)
    return name


def bring(*arguments, status=0, to=("--data", "data")):
    result = memoradb("memory", "import", *arguments, *to)
    assert result.exit_code == status, (result.output, result.exception)
    return result.stdout


def current(db):
    return dict(db.execute("MATCH (m:Memory {status: 'active'}) RETURN m.content, m.id ORDER BY m.id").rows)


def archive(files):
    with zipfile.ZipFile("export.zip", "w") as packed:
        for name, text in files.items():
            packed.writestr(zipfile.ZipInfo(name), text)  # dated 1980, as in Takeout
    return "export.zip"


def samples(path, field="content", status=0):
    report = json.loads(bring(path, "--dry-run", "--format", "json", status=status))
    return [sample[field] for sample in report["preview"]["samples"]]
