"""A model on the loopback address that plays a script, in the APIs of Anthropic, OpenAI (both) and Google."""

import json
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from itertools import count
from typing import NamedTuple

NUMBERS = count()
SUMMARY = "<state_snapshot>So far</state_snapshot>"
"""Serves for titles and compactions. Gemini CLI expects the tags."""


USAGE_LIMIT = object()
"""The step that refuses this and every further request."""


class Call(NamedTuple):
    """A step that calls a tool. Any other step is a text."""

    name: str
    arguments: dict | str
    namespace: str | None = None


class Model(ThreadingHTTPServer):
    """Answers each request that offers tools with the next of ``steps``, and others with ``otherwise`` or a summary."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.steps, self.requests = [], []
        self.otherwise, self.bodies = None, []
        self.insists = False
        """Whether it also plays its steps when it is offered no tools."""


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        request, path = json.loads(body), self.path.partition("?")[0]
        api = next((api for ending, api in APIS.items() if path.endswith(ending)), None)
        if api is None:
            return self.send_error(404)
        self.server.bodies.append(body)
        step = self.server.otherwise or (SUMMARY if api is generate_content else "So far")
        if (request.get("tools") or self.server.insists) and self.server.steps:
            self.server.requests.append(body)
            if self.server.steps[0] is USAGE_LIMIT:
                return self.refuse()
            step = self.server.steps.pop(0)
        self.send_response(200)
        if path.endswith(":generateContent"):
            self.end_headers()
            return self.wfile.write(json.dumps(next(api(step, ""))).encode())
        self.send_header("Content-Type", "text/event-stream")
        self.end_headers()
        for event in api(step, f"id{next(NUMBERS)}"):
            name = f"event: {event['type']}\n" if "type" in event else ""
            self.wfile.write(f"{name}data: {json.dumps(event)}\n\n".encode())
        self.wfile.write(b"data: [DONE]\n\n" * (api is chat_completions))
        return None

    def refuse(self):
        self.send_response(429)
        self.send_header("x-should-retry", "false")
        self.end_headers()
        error = {"type": "usage_limit_reached", "message": "The usage limit has been reached"}
        self.wfile.write(json.dumps({"type": "error", "error": error}).encode())

    def log_message(self, *_):
        pass


def messages(step, id):
    block, delta, reason = {"type": "text", "text": ""}, {"type": "text_delta", "text": step}, "end_turn"
    if isinstance(step, Call):
        block, reason = {"type": "tool_use", "id": f"toolu_{id}", "name": step.name, "input": {}}, "tool_use"
        delta = {"type": "input_json_delta", "partial_json": json.dumps(step.arguments)}
    usage = {"input_tokens": 1, "output_tokens": 1}
    message = {"id": id, "type": "message", "role": "assistant", "model": "scripted", "content": [], "usage": usage}
    yield {"type": "message_start", "message": message}
    yield {"type": "content_block_start", "index": 0, "content_block": block}
    yield {"type": "content_block_delta", "index": 0, "delta": delta}
    yield {"type": "content_block_stop", "index": 0}
    yield {"type": "message_delta", "delta": {"stop_reason": reason}, "usage": usage}
    yield {"type": "message_stop"}


def responses(step, id):
    item = {"type": "message", "role": "assistant", "content": [{"type": "output_text", "text": step}]}
    if isinstance(step, Call):
        item = {"type": "function_call", "arguments": json.dumps(step.arguments)}
        if isinstance(step.arguments, str):
            item = {"type": "custom_tool_call", "input": step.arguments}
        item |= {"call_id": id, "name": step.name, "namespace": step.namespace}
    usage = {"input_tokens": 1_000, "output_tokens": 1, "total_tokens": 1_001}
    yield {"type": "response.created", "response": {"id": id}}
    yield {"type": "response.output_item.done", "item": item}
    yield {"type": "response.completed", "response": {"id": id, "usage": usage}}


def chat_completions(step, id):
    delta, reason = {"content": step}, "stop"
    if isinstance(step, Call):
        function = {"name": step.name, "arguments": json.dumps(step.arguments)}
        delta, reason = {"tool_calls": [{"index": 0, "id": id, "type": "function", "function": function}]}, "tool_calls"
    chunk = {"id": id, "object": "chat.completion.chunk", "created": 0, "model": "scripted"}
    tokens = 20_000 if isinstance(step, Call) else 1  # a client with a small context then compacts, but only once
    usage = {"prompt_tokens": tokens, "completion_tokens": 1, "total_tokens": tokens + 1}
    yield chunk | {"choices": [{"index": 0, "delta": {"role": "assistant", **delta}}]}
    yield chunk | {"choices": [{"index": 0, "delta": {}, "finish_reason": reason}], "usage": usage}


def generate_content(step, _):
    part = {"functionCall": {"name": step.name, "args": step.arguments}} if isinstance(step, Call) else {"text": step}
    candidate = {"content": {"role": "model", "parts": [part]}, "finishReason": "STOP"}
    yield {"candidates": [candidate], "usageMetadata": {"promptTokenCount": 20_000}}


APIS = {
    "/messages": messages,
    "/responses": responses,
    "/chat/completions": chat_completions,
    "enerateContent": generate_content,
}
