"""Write the samples of 0b76467 in this folder. See ``README.md``.

Run ``python -m tests.memory.stored.write`` with that release's ``src`` on ``PYTHONPATH``, in UTC.
"""

import json
import subprocess
import sys
import tarfile
from pathlib import Path
from tempfile import TemporaryDirectory

import memoradb
from memoradb.server.hook.events import parse
from tests.exchange.source_files import write_all

HERE = Path(__file__).parent
PROJECT = "example.org/boats/ledger"
PRIVATE = "Norvik"
WITHHELD = "Halvorsen"
ERASED = "quokka"
IMPORTED = ["chatgpt.json", "claude.json", "chat.txt", "vault", "page.html"]
STATEMENTS = {
    "memories": """MATCH (m:Memory) RETURN m.id, m.content, m.status, toString(m.at), m.project, m.sources, m.branch,
        m.changed, m.hidden ORDER BY m.id""",
    "sessions": "MATCH (m:Memory)-[:IN_SESSION]->(s:Session) RETURN m.id, s.id, s.title ORDER BY m.id, s.id",
    "order": "MATCH (a:Memory)-[:NEXT]->(b:Memory) RETURN a.id, b.id ORDER BY a.id",
    "captured answers": "MATCH (a:Memory)-[:ANSWERS]->(q) WHERE a.branch IS NOT NULL RETURN a.id, q.id ORDER BY a.id",
    "sources": "CALL memory.sources() YIELD id, name, memories RETURN id, name, memories ORDER BY id",
}
"""What ``0b76467-conversations.json`` records."""

EDIT = [{"type": "tool_use", "id": "t1", "name": "Edit", "input": {"file_path": "totals.py"}}]
EDITED = [{"type": "tool_result", "tool_use_id": "t1", "content": "The file has been updated."}]
SESSIONS = {
    "rounding": [
        ("user", "How should the invoice export round its totals?"),
        ("assistant", "I will make the invoice export round totals half up."),
        ("user", "No. The ledger needs half down."),
        ("assistant", EDIT),
        ("user", EDITED),
        ("assistant", "The invoice export now rounds totals half down."),
    ],
    "release": [
        ("user", "Always open pull requests as drafts. The deadline was extended to May 20."),
        ("assistant", "I will open them as drafts."),
        ("user", f"<private>The buyer is {PRIVATE}.</private> Draft the announcement."),
        ("assistant", f"The announcement names {PRIVATE}."),
        ("user", "Which port does staging use?"),
        ("assistant", "Staging listens on port 5544."),
    ],
}


def answers(db):
    return {name: [list(row) for row in db.execute(statement).rows] for name, statement in STATEMENTS.items()}


def write_transcript(name, folder):
    lines = []
    for number, (role, content) in enumerate(SESSIONS[name]):
        record = {"type": role, "sessionId": name, "uuid": f"{name}-{number}", "cwd": str(folder), "gitBranch": "main"}
        record["parentUuid"] = f"{name}-{number - 1}" if number else None
        record["timestamp"] = f"2024-03-{14 + list(SESSIONS).index(name)}T10:0{number}:00.123Z"
        lines.append(json.dumps(record | {"message": {"role": role, "content": content}}) + "\n")
    path = folder.parent / f"{name}.jsonl"
    path.write_text("".join(lines))
    return path


def write_conversations(folder):
    from memoradb.assistants.hook.capture import capture  # where that release has it; the tests import this file too

    files, repository = write_all(folder / "files"), folder / "ledger"
    subprocess.run(["git", "init", "-q", "-b", "main", repository], check=True)
    subprocess.run(["git", "remote", "add", "origin", f"https://{PROJECT}.git"], cwd=repository, check=True)
    importing = ["memory", "import", *IMPORTED, "--data", folder / "store", "--dates", "day-first", "--me", "Ana"]
    subprocess.run([sys.executable, "-m", "memoradb", *importing], cwd=files, check=True)
    with memoradb.open(folder / "store") as db:
        for name in SESSIONS:
            path = write_transcript(name, repository)
            event = {"hook_event_name": "Stop", "session_id": name, "transcript_path": str(path)}
            capture(db, parse(json.dumps(event | {"cwd": str(repository)}).encode()))
        chat = [("user", "I am allergic to sesame."), ("assistant", "Then leave out the tahini."), ("user", "Thanks")]
        db.memory.add([{"role": role, "content": text} for role, text in chat], session="cooking")
        db.memory.update(db.memory.store("Staging listens on port 5544", project=PROJECT).id, "Staging uses port 6655")
        db.memory.forget(db.memory.store(f"The buyer is {WITHHELD}", project=PROJECT).id, "hide")
        db.memory.erase(text=ERASED)
        db.execute("CALL db.awaitErasures()")
        (HERE / "0b76467-conversations.json").write_text(json.dumps(answers(db), indent=0) + "\n")
    pack("0b76467-conversations", folder, ["store"])


def reuse_an_id(db, text):
    """Erase as for a recorded question. After the purge, the release gives the receipt's id to the next memory."""
    db.execute("CREATE (n) WITH n CALL db.erase(n) YIELD erasure RETURN erasure")
    db.execute("CALL db.awaitErasures()")
    return text and db.memory.store(text).id


def write_reused_ids(folder):
    with memoradb.open(folder / "store") as db:
        db.memory.store("Bo keeps bees")
        reuse_an_id(db, "Ada has lupus")
        deleted = reuse_an_id(db, "Cy has gout")
        db.execute("MATCH (m:Memory {id: $id}) DETACH DELETE m", {"id": deleted})
        reuse_an_id(db, None)
        db.backup(memoradb.Backup(folder / "backup"))
    memoradb.Backup(folder / "backup").restore(folder / "restored")
    with memoradb.open(folder / "restored") as db:  # it purges all receipts again
        db.execute("CALL db.awaitErasures()")
    for record in (folder / "store/metadata").glob("backup-*.json"):
        record.unlink()
    pack("0b76467-reused-ids", folder, ["store", "restored"])


def pack(name, folder, stores):
    with tarfile.open(HERE / f"{name}.tar.gz", "w:gz") as archive:
        for store in stores:
            archive.add(folder / store, store, filter=without_owner)


def without_owner(member):
    return member.replace(uid=0, gid=0, uname="", gname="", deep=False)


if __name__ == "__main__":
    for write in (write_conversations, write_reused_ids):
        with TemporaryDirectory() as temporary:
            write(Path(temporary))
