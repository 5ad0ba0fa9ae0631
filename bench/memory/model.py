"""A scripted language model that answers the distiller with the facts of a data set."""

from __future__ import annotations

import json
import threading
import time
from http.server import BaseHTTPRequestHandler, HTTPServer
from typing import Any

import memoradb

from .data import Conversation

_CITED = "MATCH (f:Memory)-[:BASED_ON]->(m) WHERE f.distilled IS NOT NULL RETURN f.id, collect(m.id)"


def distil(database: memoradb.Database, conversation: Conversation) -> dict[str, list[str]]:
    """Distil a stored conversation. Return the ids of the memories that each fact cites, by its id."""

    class Model(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            answer = json.dumps({"memories": _proposals(conversation, request["messages"][-1]["content"])})
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps({"choices": [{"message": {"content": answer}}]}).encode())

        def log_message(self, format: str, *args: Any) -> None:
            pass

    with HTTPServer(("127.0.0.1", 0), Model) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        address = f"http://127.0.0.1:{server.server_port}/v1"
        database.memory.model("scripted", endpoint=address, context=32_000, tasks="facts")
        database.memory.distil()
        while (status := database.memory.distilling()).busy:
            time.sleep(0.1)
        server.shutdown()
    if status.waiting or status.unfinished or status.set_aside:
        raise SystemExit(f"Distilling did not finish: {status}")
    return dict(database.execute(_CITED).rows)


def _proposals(conversation: Conversation, prompt: str) -> list[dict[str, Any]]:
    """Return the facts whose messages are all in a prompt. The data set has no quotes, so a message's start serves."""
    lines = map(json.loads, prompt.partition("\nMessages:\n")[2].strip().split("\n"))
    shown = {(line["day"][-10:], line["speaker"], line["text"]): line for line in lines}
    given = {m.id: shown.get((str(m.at)[:10], m.speaker, m.text.strip())) for m in conversation.messages}
    found = []
    for fact in conversation.facts:
        if len(cited := [line for id in fact.cited if (line := given[id])]) == len(fact.cited):
            backing = {"messages": [line["number"] for line in cited], "quote": " ".join(cited[0]["text"].split()[:12])}
            found.append({"text": fact.text, "type": "fact", "about": [fact.about], **backing})
    return found
