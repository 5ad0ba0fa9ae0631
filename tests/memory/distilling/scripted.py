"""A model with scripted answers behind a real server, and a store whose worker the test drives."""

import json
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Scripted:
    """An answer is a text, a list of proposals, a status with a body, None for a dropped connection, or a function."""

    def __init__(self):
        self.answers, self.otherwise, self.requests, self.url = [], [], [], ""

    @property
    def sent(self):
        return "\n".join(message["content"] for request in self.requests for message in request["messages"])

    def respond(self, request):
        self.requests.append(request)
        answer = self.answers.pop(0) if self.answers else self.otherwise
        answer = answer(request) if callable(answer) else answer
        if answer is None or isinstance(answer, tuple):
            return answer
        text = answer if isinstance(answer, str) else json.dumps({"memories": answer})
        usage = {"prompt_tokens": 100, "completion_tokens": 10}
        return 200, json.dumps({"choices": [{"message": {"content": text}}], "usage": usage})


@contextmanager
def serving():
    model = Scripted()

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            if self.path != "/v1/chat/completions":
                self.send_error(404)
            elif response := model.respond(request | {"key": self.headers["Authorization"]}):
                self.send_response(response[0])
                self.end_headers()
                self.wfile.write(response[1].encode())

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.handle_error = lambda *_: None  # tests kill their clients
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        model.url = f"http://127.0.0.1:{server.server_port}/v1"
        try:
            yield model
        finally:
            server.shutdown()


def lines_of(request, label="number"):
    """Return the messages of a request, or with `name` its known memories."""
    lines = request["messages"][1]["content"].split("\n")
    return [json.loads(line) for line in lines if line.startswith(f'{{"{label}"')]


def fact(text, quote, *messages, **fields):
    return {"messages": list(messages or [1]), "quote": quote, "text": text, "type": "fact", "about": []} | fields


def noting_each(request):
    """Answer with one fact for each message."""
    return [fact(f"Noted: {one['text'][:200]}", one["text"], one["number"]) for one in lines_of(request)]
