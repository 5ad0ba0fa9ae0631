"""A small source of each format."""

import json
import os

from .app_exports import APP_EXPORTS
from .documents import pdf, word
from .exports import AT, EXPORTS, MAILBOX, MEM0, NOTE, SERVER_MEMORY

CHAT = """\
02/11/2020, 09:14 - Ana: The boat is ready
02/11/2020, 09:15 - Bo: Bring the oars
03/11/2020, 10:00 - Ana: We leave at dawn tomorrow
03/11/2020, 10:01 - Bo: My locker is quokka
"""
ADA = "Ada lives in Lisbon near the river.\n\nShe rows.\n\nHer locker is called wombat.\n\nShe likes green tea.\n"
USERS = [
    {"id": str(number), "memory": f"Is allergic to {thing}", "user_id": user, "created_at": AT, "run_id": "r"}
    for number, (user, thing) in enumerate([("ada", "peanuts"), ("bo", "penicillin"), ("bo", "cats"), ("cy", "numbat")])
]
_TURN = {"sessionId": "s", "timestamp": AT, "cwd": "/gone", "uuid": "u", "type": "user"}
_SAID = {"id": 1, "type": "message", "date": AT[:19], "from": "Ana", "text": "Tar the hull"}
_POSTED = {"type": "message", "user": "U1", "text": "Hoist the jib", "ts": "1711026301.1"}

FILES = {f"{name}.json": json.dumps(export) for name, (export, _) in EXPORTS.items()} | {
    "chat.txt": CHAT,
    "vault/Ada.md": ADA,
    "vault/people/Cy.md": NOTE,
    "users.json": json.dumps({"results": USERS}),
    "graph.jsonl": SERVER_MEMORY,
    "mail.mbox": MAILBOX.decode(),
    "table.csv": "content,at\nElm sinks,2024-01-02\nAsh bends,2024-01-03\n",
    "messages.json": json.dumps(
        [{"role": "user", "content": "Which wood?"}, {"role": "assistant", "content": "Larch"}]
    ),
    "telegram.json": json.dumps({"name": "Ana", "type": "personal_chat", "id": 7, "messages": [_SAID]}),
    "session.jsonl": json.dumps(_TURN | {"message": {"role": "user", "content": "Caulk the seams"}}),
    "page.html": "<title>Keel</title><p>It is made of lead.</p>",
    "manual.pdf": pdf("Oil the winch.", "Dry the sails."),
    "plan.docx": word("<p><r><t>Launch in May.</t></r></p><p><r><t>Haul out in October.</t></r></p>"),
    "slack/users.json": json.dumps([{"id": "U1", "name": "ana", "profile": {"real_name": "Ana"}}]),
    "slack/channels.json": json.dumps([{"id": "C1", "name": "boat", "created": 1, "members": []}]),
    "slack/boat/2024-03-21.json": json.dumps([_POSTED]),
    "tuning.jsonl": json.dumps({"messages": [{"role": "user", "content": "Which rope?"}]}),
    "mem0-results.json": json.dumps([{"results": [MEM0 | {"id": "m", "memory": "Splices rope"}]}]),
}
for app, (files, _) in APP_EXPORTS.items():
    FILES |= {f"{app}/{name}": text for name, text in files.items()}
SOURCES = sorted({name.partition("/")[0] for name in FILES})


def write_all(folder, modified=1_700_000_000):
    for name, text in FILES.items():
        path = folder / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text if isinstance(text, bytes) else text.encode())
        os.utime(path, (modified, modified))
    return folder
