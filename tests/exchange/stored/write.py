"""Write ``COMMIT.tar.gz``: a store into which a release has imported ``source_files``, with some of it changed.

Run ``python -m tests.exchange.stored.write COMMIT`` with that release's ``src`` on ``PYTHONPATH``, in UTC.
"""

import subprocess
import sys
import tarfile
from pathlib import Path
from tempfile import TemporaryDirectory

import memoradb
from tests.exchange.source_files import write_all

FIRST_FORMATS = ["vault", "users.json", "graph.jsonl", "chatgpt.json", "claude.json", "letta.json", "project.json"]
LATER_FORMATS = ["chat.txt", "mail.mbox", "table.csv", "messages.json", "telegram.json", "session.jsonl", "page.html"]
ALL_FORMATS = [*FIRST_FORMATS, *LATER_FORMATS, "manual.pdf", "plan.docx", "slack"]
IMPORTED = {
    "14e83bd": FIRST_FORMATS,
    "4312983": FIRST_FORMATS + LATER_FORMATS,
    "0b76467": ALL_FORMATS,
    "145c3a2": ALL_FORMATS,
}
RETRACTED = ("She rows", "to cats", "Bring the oars", "In Sweden")
ERASED = ("wombat", "quokka", "numbat")


def write(commit, folder):
    files, store = write_all(folder / "files"), folder / "store"
    can_erase = commit != "14e83bd"
    arguments = [*IMPORTED[commit], "--data", store, *(["--dates", "month-first"] if can_erase else [])]
    subprocess.run([sys.executable, "-m", "memoradb", "memory", "import", *arguments], cwd=files, check=True)
    with memoradb.open(store) as db:
        for id, text in db.execute("MATCH (m:Memory) RETURN m.id, m.content").rows:
            if can_erase and any(word in text for word in ERASED):
                db.memory.erase(id)
            elif any(word in text for word in RETRACTED + ERASED):
                db.memory.forget(id, mode="retract")
            elif "peanuts" in text:
                db.memory.update(id, "Is allergic to walnuts")
        if can_erase:
            db.execute("CALL db.awaitErasures()")
    with tarfile.open(Path(__file__).with_name(f"{commit}.tar.gz"), "w:gz") as archive:
        archive.add(store, "store", filter=lambda member: member.replace(uid=0, gid=0, uname="", gname="", deep=False))


if __name__ == "__main__":
    with TemporaryDirectory() as temporary:
        write(sys.argv[1], Path(temporary))
