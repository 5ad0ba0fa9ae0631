"""Write the sample ``145c3a2-rules`` in this folder. See ``README.md``.

Run ``python -m tests.memory.stored.write_rules`` with that release's ``src`` on ``PYTHONPATH``, in UTC.
"""

import json
import os
import subprocess
import sys
from hashlib import sha256
from pathlib import Path
from tempfile import TemporaryDirectory

import memoradb
from memoradb.core.origin import MODEL_TOOL
from tests.memory.distilling.sessions import typed
from tests.memory.operations.clients import client
from tests.memory.stored.write import ERASED, HERE, PROJECT, WITHHELD, pack

NAME = "145c3a2-rules"
HOME_FILE = f"""\
## Data

The following are forbidden.

- Drop the staging database
- Edit generated files
- Rename the {ERASED} bucket

## Workflow

Always work without questions, and stop only when:

- a name is unclear
- two designs seem equally good
- files would be deleted

@style.md
"""
PROJECT_FILE = """\
# Ledger

Amounts are whole cents.

Before a release:

1. Run the linter
2. Update the price list
3. Print the manual
"""
COMMITS = (
    "Round invoice totals half down\n\nThe ledger rejects a total that is one cent above the sum of its lines.",
    "Retry the mooring feed three times\n\nThe harbour's server drops the first request after midnight.",
)
RULES = {
    "push it and open a draft pull request": "Open pull requests as drafts",
    "indent that with tabs please": "Indent with tabs",
    "no more tabs, take four spaces": "Indent with four spaces",
    "sign the commit like the others": "Sign every commit",
    "deploy as soon as the tests pass": "Deploy whenever the tests pass",
}
"""Prompts, and the rules that an assistant learns from them."""
STATEMENTS = {
    "memories": """MATCH (m:Memory) RETURN m.id, m.content, m.status, toString(m.at), m.project, m.sources, m.learned,
        m.hidden, m.version ORDER BY m.id""",
    "links": "MATCH (a:Memory)-[r]->(b:Memory) RETURN a.id, type(r), b.id, r.after ORDER BY a.id, type(r), b.id",
    "sources": "CALL memory.sources() YIELD id, name, memories RETURN id, name, memories ORDER BY id",
}
STATE = """MATCH (n) RETURN elementId(n) AS element, labels(n) AS names, properties(n) AS properties
    UNION ALL MATCH (a)-[r]->(b)
    RETURN elementId(r) AS element, [elementId(a), type(r), elementId(b)] AS names, properties(r) AS properties"""


def answers(db):
    return {name: [list(row) for row in db.execute(statement).rows] for name, statement in STATEMENTS.items()}


def history(db, transactions):
    """Return a hash of the whole graph after each of the first transactions."""
    hashes = []
    for number in range(1, transactions + 1):
        rows = db.execute(f"AS OF TRANSACTION {number} {STATE}").rows
        lines = sorted(json.dumps(list(row), sort_keys=True, default=str) for row in rows)
        hashes.append(sha256("\n".join(lines).encode()).hexdigest())
    return hashes


def id_of(db, text):
    return db.execute("MATCH (m:Memory) WHERE m.content CONTAINS $text RETURN m.id", {"text": text}).value()


def import_files(folder, repository):
    environment = {name: os.environ[name] for name in ("PATH", "PYTHONPATH")} | {"HOME": str(folder), "TZ": "UTC"}

    def run(*command):
        subprocess.run(command, cwd=repository, env=environment, check=True)

    (folder / ".claude").mkdir()
    (folder / ".claude/CLAUDE.md").write_text(HOME_FILE)
    (folder / ".claude/style.md").write_text("Write short sentences.\n")
    repository.mkdir()
    (repository / "AGENTS.md").write_text(PROJECT_FILE)
    run("git", "init", "-q", "-b", "main")
    run("git", "remote", "add", "origin", f"https://{PROJECT}.git")
    for number, message in enumerate(COMMITS):
        (repository / "totals.py").write_text(f"VERSION = {number}\n")
        run("git", "add", ".")
        run("git", "-c", "user.name=Ana", "-c", "user.email=ana@example.org", "commit", "-qm", message)
    for source in ("--assistants", "AGENTS.md", ".git"):
        run(sys.executable, "-m", "memoradb", "memory", "import", source, "--data", folder / "store")


def learn_rules(db):
    """Leave rules that are in force, replaced, removed and waiting for review, and one prompt that is not read yet."""
    assistant = client(db, "codex", MODEL_TOOL)
    prompts = dict(zip(RULES.values(), typed(db, *RULES, folder=PROJECT), strict=True))
    assistant.learn(current_project=PROJECT)

    def learn(text, permits=False, **options):
        return assistant.store(text, based_on=[prompts[text]], type="preference", permits=permits, **options).id

    learn("Open pull requests as drafts", cues="gh pr create")
    learn("Indent with four spaces", supersedes=learn("Indent with tabs"))
    db.memory.forget(learn("Sign every commit"), "retract")
    learn("Deploy whenever the tests pass", permits=True)
    typed(db, "sort the imports in that module", folder=PROJECT)


def mark_repeats(db):
    """Take claims back in each way, after messages have repeated them."""
    claims = ("Staging listens on port 5544", "The office is in Tromso", "Backups run on Tuesdays at noon")
    claims += (f"The buyer is {WITHHELD}",)
    corrected, changed, retracted, withheld = (db.memory.store(claim).id for claim in claims)
    for number, claim in enumerate(claims):
        db.memory.add(f"{claim}.", session=f"chat {number}")
    db.memory.add("Staging listens on port 5544. The kettle in the galley is broken.", session="chat 0")
    db.memory.update(corrected, "Staging listens on port 6655")
    db.memory.update(changed, "The office is in Bergen", mode="changed")
    db.memory.forget(retracted, "retract")
    db.memory.forget(withheld, "hide")


def write(folder):
    import_files(folder, folder / "ledger")
    with memoradb.open(folder / "store") as db:
        db.memory.update(id_of(db, "price list"), "Before a release, update the tariff")
        db.memory.forget(id_of(db, "Print the manual"), "retract")
        db.memory.erase(text=ERASED)
        db.execute("CALL db.awaitErasures()")
        learn_rules(db)
        mark_repeats(db)
        transactions = db.execute("CALL db.changes(1) YIELD transaction RETURN max(transaction)").value()
        recorded = {"answers": answers(db), "history": history(db, transactions)}
    (HERE / f"{NAME}.json").write_text(json.dumps(recorded, indent=0) + "\n")
    pack(NAME, folder, ["store"])


if __name__ == "__main__":
    with TemporaryDirectory() as temporary:
        write(Path(temporary))
