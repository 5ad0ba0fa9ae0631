"""As much of Telegram's API for bots as an assistant needs to receive messages and answer them."""

import json
import queue
import time
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import count
from urllib.parse import parse_qsl

BOT = {"id": 42, "is_bot": True, "first_name": "Bot", "username": "scripted_bot"}
ATTACHED = b"Dear host,\n\nI am diabetic and take insulin.\n"
DOCUMENT = {
    "file_id": "1",
    "file_unique_id": "1",
    "file_name": "guest.txt",
    "mime_type": "text/plain",
    "file_size": len(ATTACHED),
}


class Telegram(ThreadingHTTPServer):
    """Passes on the messages of ``receive``, and collects the bot's texts in ``sent``."""

    TOKEN = "42:scripted"

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.updates, self.sent, self.numbers = queue.Queue(), [], count(1)

    def message(self, sender, chat, text):
        """Return a message. The ids of groups are negative."""
        place = {"id": chat, "type": "private"} if chat > 0 else {"id": chat, "type": "group", "title": "Family"}
        return {"message_id": next(self.numbers), "date": int(time.time()), "chat": place, "from": sender, "text": text}

    def receive(self, sender, chat, text, **fields):
        """Let a person write to the bot."""
        person = {"id": sender, "is_bot": False, "first_name": f"Person {sender}"}
        message = self.message(person, chat, text) | fields
        if "document" in fields:
            message["caption"] = message.pop("text")
        self.updates.put({"update_id": next(self.numbers), "message": message})

    def answer(self, method, fields):
        """Return the result of a method."""
        if method == "getUpdates":
            with suppress(queue.Empty):
                return [self.updates.get(timeout=1)]
            return []
        if method in ("sendMessage", "editMessageText"):
            self.sent.append(fields["text"])
            return self.message(BOT, int(fields["chat_id"]), fields["text"])
        if method == "getFile":
            return DOCUMENT | {"file_path": "documents/guest.txt"}
        webhook = {"url": "", "has_custom_certificate": False, "pending_update_count": 0}
        return {"getMe": BOT, "getWebhookInfo": webhook}.get(method, True)


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        fields = json.loads(body) if body.startswith("{") else dict(parse_qsl(body))
        result = self.server.answer(self.path.partition("?")[0].rpartition("/")[2], fields)
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.end_headers()
        self.wfile.write(json.dumps({"ok": True, "result": result}).encode())

    def do_GET(self):
        if not self.path.endswith(".txt"):
            return self.do_POST()
        self.send_response(200)
        self.end_headers()
        self.wfile.write(ATTACHED)

    def log_message(self, *_):
        pass
