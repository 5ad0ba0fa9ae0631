"""Backups through the commands, Python, procedures, HTTP and a server's settings."""

import json
import os
import re
import shlex
from itertools import repeat
from pathlib import Path
from unittest.mock import patch
from urllib.request import ProxyHandler, build_opener

import pytest

import memoradb
from memoradb.backup import follower, object_store
from memoradb.core.caller import Caller
from memoradb.core.errors import ArgumentError, BackupError, ConfigurationError, MemQLError, TargetUnavailable
from memoradb.fuzz.processes.store import environment
from memoradb.memql.options import Options
from tests.backup.stores import FaultyStore, running
from tests.cli.command import memoradb as command
from tests.end_to_end.processes import Ports, served
from tests.server.served import serve
from tests.sharing.elsewhere import open_elsewhere
from tests.waiting import eventually
from tests.windows.skips import not_on_windows

PAGE = (Path(__file__).parents[2] / "docs/operating/backup.md").read_text()


@pytest.fixture(autouse=True)
def in_scratch(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def db():
    with memoradb.open("db") as database:
        database.execute("CREATE (:Allergy {to: 'peanuts'})")
        yield database


def nodes(path):
    with memoradb.open(path, create=False) as database:
        return database.execute("MATCH (n) RETURN count(n)").value()


def test_the_commands_copy_a_database_in_use(db, monkeypatch):
    monkeypatch.setattr("memoradb.cli.backup.QUIET_SECONDS", 0)
    first = command("backup", "--data", "db", "vault", "--json")
    assert "100 %" in first.stderr
    with open_elsewhere("db") as joined:
        joined.execute("CREATE ()")
        assert joined.backup("vault").position == 2
    restored = command("restore", "vault", "copy", "--to", json.loads(first.stdout)["time"])
    assert nodes("copy") == 1 and "new backup target" in restored.stderr
    assert "as in the database" in command("backup", "verify", "vault", "--data", "db").output
    for file in Path("vault/objects").iterdir():
        file.write_bytes(b"!")
    assert command("backup", "verify", "vault").exit_code == 1
    command("backup", "repair", "vault", "--data", "db")
    assert "new backup target" not in command("restore", "vault", "salvaged", "--salvage").stderr
    assert nodes("salvaged") == 2


def test_a_backup_names_the_database_that_it_has_chosen(db, monkeypatch):
    monkeypatch.setenv("MEMORADB_DATA", "db")
    assert command("backup", "vault").stdout.startswith("The database: db\n")


def test_mistaken_arguments_create_nothing(db):
    for line, text in {
        "backup vault --data missing": "no database",
        "backup db/vault --data db": "inside",
        "backup . --data db": "not a backup",
        "backup vault --data db --keep soon": "soon",
        "restore vault copy": "no backup",
        "restore vault db/copy": "inside",
        "backup list db/lock": "is a file",
        "backup list vault": "no backup",
    }.items():
        assert text in str(command(*line.split()).exception)
    with memoradb.open(None) as volatile, pytest.raises(BackupError, match="in memory"):
        volatile.backup("vault")
    assert os.listdir() == ["db"]


def test_the_scheduled_commands_run_and_an_encrypted_backup_shows_nothing(db):
    Path("key").write_text("dummy")
    db.checkpoint()
    for name, line in zip(("plain", "sealed"), re.findall(r"/usr/local/bin/memoradb ([^>\n]*)", PAGE), strict=True):
        local = line.replace("/mnt/vault/notes", name).replace("/srv/notes", "db").replace("%d/", "")
        assert command(*shlex.split(local)).exit_code == 0
    assert not set(os.listdir("plain/objects")) & set(os.listdir("sealed/objects"))
    for file in Path("sealed").glob("*/*"):
        assert re.fullmatch(r"[-0-9a-f]+(\.copy)?", file.name)
        assert not re.search(f"peanuts|Allergy|dummy|{db.storage.uuid}".encode(), file.read_bytes())
    assert "dummy" not in command("config", "--backup", "sealed", "--backup-key-command", "echo dummy").output
    with pytest.raises(ConfigurationError, match="wrong key"), serve(path="other", backup="sealed", backup_key=b"x"):
        pass


def test_procedures_work_for_the_owner_only(db):
    time = db.execute("CALL backup.create('vault') YIELD time").value()
    db.execute("CREATE ()")
    db.execute("CALL backup.create('vault', {keep: '7d'})")
    db.execute("CALL backup.restore('vault', 'copy', {to: $time})", {"time": time})
    assert nodes("copy") == 1
    with pytest.raises(ArgumentError, match="key_file"):
        db.execute("CALL backup.list('vault', {key_command: 'true'})")
    for call in ("create('vault')", "list('vault')", "verify('vault')", "restore('vault', 'other')"):
        for options in (
            Options(read_only=True),
            Options(caller=Caller(is_model=True)),
            Options(caller=Caller(is_local=False)),
        ):
            with pytest.raises((MemQLError, ConfigurationError), match=r"AccessMode|Forbidden"):
                db.execute(f"CALL backup.{call}", options=options)


def test_clients_use_only_what_the_operator_configured():
    with serve(path="db", backup="vault", restore_directory="out", query_timeout_ms=0) as server:

        def post(path, **body):
            return server.request("POST", f"/api/v1/backup{path}", body).json()

        server.database.execute("CREATE ()")
        assert post("")["position"] == 1 and post("/verify")["ok"]
        assert server.request("GET", "/api/v1/backup").json()["spans"][0]["last_position"] == 1
        assert post("/restore", directory="copy", to=1)["position"] == nodes("out/copy") == 1
        assert post("/restore", directory="copy")["status"] == 409
        assert post("/restore")["status"] == post("", typo=1)["status"] == 400
        for answer in (
            post("", target="x"),
            post("", keep=1),
            post("", key_file="k"),
            post("/restore", directory="../x"),
        ):
            assert answer["code"].endswith("Forbidden")
        server.database.execute("CREATE ()")
    assert memoradb.Backup("vault").restore("last").position == 2


def test_a_server_outlasts_a_failing_store_and_says_so(monkeypatch, caplog):
    monkeypatch.setattr(object_store, "RETRY_SECONDS", 0)
    monkeypatch.setattr(follower, "RETRY_SECONDS", 0.01)
    with running(FaultyStore()) as store, patch.dict(os.environ, environment(store.server_port), clear=True):
        store.faults = repeat(503)
        with serve(path="db", backup="s3://bucket") as server:
            server.query("CREATE ()")
            eventually(lambda: server.request("GET", "/api/v1/health").json()["backup"]["state"] == "failing")
            store.faults = iter(())
            eventually(lambda: server.request("GET", "/metrics").json()["backup_position"] == 1)
            text = server.request("GET", "/metrics", headers={"Accept": "text/plain"}).body.decode()
    for name, kind in re.findall(r"TYPE memoradb_(backup\w+) (\w+)", text):
        assert re.search(rf"`{name}`[^|]*\| {kind} ", PAGE)
    assert "503" in caplog.text and "dummy" not in caplog.text


@not_on_windows("a process cannot catch its termination")
def test_a_server_backs_up_a_database_that_another_process_holds(db):
    def health():
        with build_opener(ProxyHandler({})).open(f"http://127.0.0.1:{ports.http}/api/v1/health") as answer:
            return json.load(answer)["backup"]

    with served(Path("db"), ports := Ports(), "--backup", "vault", "--no-auth") as process:
        eventually(lambda: health()["position"] == 1)
        db.execute("CREATE ()")
        assert process.terminate() == 0
    assert memoradb.Backup("vault").restore("copy").position == 2


def test_no_new_backup_begins_below_a_disk_that_was_unmounted(db, monkeypatch):
    disk, backup = Path("disk").resolve(), memoradb.Backup("disk/vault")
    mounted = {disk, Path("/")}
    monkeypatch.setattr(os.path, "ismount", mounted.__contains__)
    db.backup(backup)
    mounted.remove(disk)
    disk.rename("unplugged")
    with pytest.raises(TargetUnavailable, match="no longer mounted"):
        db.backup(backup)
    assert not disk.exists()
    Path("unplugged").rename(disk)
    mounted.add(disk)
    assert db.backup(backup).sent_objects == 0


@pytest.mark.parametrize(
    ("slip", "meant"), [("verfy", "backup verify"), ("lst", "backup list"), ("restore", "restore")]
)
def test_a_misspelt_command_is_not_taken_for_a_new_folder(slip, meant, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert f"Did you mean `memoradb {meant}`?" in command("backup", slip, "--data", "db").stderr
