"""What the tests of embedding models ask, a stand-in for a model, and the mark of those that download one."""

import json
import os
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace

import numpy as np
import pytest

from memoradb.memory.embed import hashed, scale

downloads = pytest.mark.skipif(
    not os.environ.get("MEMORADB_TEST_MODELS"), reason="`make test-embed` downloads models, but not under Wine"
)
GUIDE_QUESTION = "Who can fix the server that ran out of storage?"
GUIDE_PASSAGE = "Heron crashed after its disk filled up."
SAME = scale._ANSWERS | {"Hund?": "a dog barks", GUIDE_QUESTION: GUIDE_PASSAGE}


@contextmanager
def stand_in():
    """An endpoint whose unrelated texts have a cosine of 0.8. ``refuse`` may return a status, to send with ``body``."""
    state = SimpleNamespace(requests=[], pauses=[], padding=1, refuse=lambda model, input: None)
    state.headers, state.body = {"Retry-After": "7"}, None

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            asked = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
            state.requests.append(asked["input"])
            status = state.refuse(**asked)
            vectors = hashed.embed_many([SAME.get(text, text) for text in asked["input"]])
            vectors = np.roll(vectors, len(asked["model"]), axis=1).tolist()
            data = [{"index": i, "embedding": v + [2] * state.padding} for i, v in enumerate(vectors)]
            self.send_response(status or 200)
            for name, value in state.headers.items():
                self.send_header(name, value)
            self.send_header("Location", "/elsewhere")
            self.end_headers()
            refusal = state.body or json.dumps([self.headers["Authorization"]])
            self.wfile.write((refusal if status else json.dumps({"data": data[::-1]})).encode())

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        state.url = f"http://127.0.0.1:{server.server_port}/v1"
        try:
            yield state
        finally:
            server.shutdown()


def known(db, question="Hund?"):
    return [found.content for found in db.memory.recall(question, limit=1, min_fit=0.55)]
