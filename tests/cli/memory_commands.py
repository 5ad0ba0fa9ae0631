"""The shortest form of each memory command, and a store that they can all run on."""

import shlex

from memoradb.core.origin import PROGRAM
from tests.cli.command import memoradb

SHORTEST = """\
store tea | store-all '{{"content":"tea"}}' | recall tea | similar tea | context tea | update {a} coffee | forget {a}
undo {last} | recent | concepts tea | explore tea | statistics | facts | merge {a} {b} | pin {a} | lock {a}
revive {gone} | browse | inspect {a} | history {a} | questions | ask-again {asked} | record-questions false | activity
timeline | undo-session talk | undo-since {last} | undo-span 2000-01-01 | split {twice} | declare likes | approve {a}
decide {a} keep | keep-all {c} | policy | set-policy --proposed | topics | why {a} | impact {a} | stale | repeats {last}
retention | apply-retention
mark-checked {a} | recipients {a} | expire {a} --days 3 | hold {a} | lifecycle {a} | summarise --session talk
briefing | learn | projects | rename-project books novels | move {a} --everywhere
join-names Flo Florence | split-name Flo | get {a} | add tea | distilling | undo-run earlier | share {a} team
sources | read-source captured:other | remove-source captured:other | topic tea"""
LINES = [line.strip() for line in SHORTEST.replace("\n", "|").split("|")]


class Store:
    def __init__(self, db):
        self.db, memory = db, db.memory
        texts = {"a": "Ada drinks tea", "b": "Bo rows", "c": "Cy sings", "twice": "Di runs", "gone": "Ed swims"}
        self.ids = {name: memory.store(text, session="talk", concepts="tea").id for name, text in texts.items()}
        memory.store("Di runs!")
        db.execute("CREATE (:Distillation {id: 'earlier', at: datetime(), task: 'facts'})")
        memory.store("Flo reads", session="captured:other", project="books", about="Flo")
        self.ids["last"] = memory.forget(self.ids["gone"], "archive")[0].transaction
        token = PROGRAM.set("a client")
        memory.recall("tea")
        PROGRAM.reset(token)
        self.ids["asked"] = memory.questions()[0].number

    def run(self, line):
        return memoradb("memory", *shlex.split(line.format(**self.ids)))

    def values(self, key, names="abc"):
        text = f"UNWIND $ids AS id MATCH (m:Memory {{id: id}}) RETURN m.{key} AS value"
        return self.db.execute(text, {"ids": [self.ids[name] for name in names]}).column("value")

    def reasons(self):
        return self.db.execute(
            "CALL db.changes(0) YIELD reason WHERE reason IS NOT NULL RETURN DISTINCT reason"
        ).column("reason")
