"""Every request that the server defines refuses an unknown field and an empty restriction, and then writes nothing."""

import json
from typing import get_args

import msgspec
import pytest

import memoradb
from memoradb.core.errors import ArgumentError, RemoteProtocolError
from memoradb.memory.memory import OPERATIONS
from memoradb.server.app import make_application
from memoradb.server.fields import OPEN
from memoradb.server.formats import messages
from memoradb.server.formats.frames import Frame, FrameType, encode_frame
from memoradb.server.formats.http_values import MSGPACK
from memoradb.server.http.home import HomeHandler
from memoradb.server.http.memory import MemoryHandler
from memoradb.server.http.oauth import ResourceHandler
from memoradb.server.http.openapi import describe
from memoradb.server.http.sign_in import SignInHandler
from memoradb.server.http.sync_files import SyncChangeHandler
from memoradb.server.http.window import FileHandler
from memoradb.server.http.window_import import ImportHandler
from memoradb.server.mcp.catalogue import PROMPTS, RESOURCES, TEMPLATES, callable_tools
from memoradb.server.mcp.relay import TOOL_SETS, Client
from memoradb.server.transport.decoding import ON_LOOP_BYTES
from tests.end_to_end import stranger
from tests.server.mcp.talking import refused, talk
from tests.server.served import serve
from tests.server.wire.talk import Talk

STRAY = "stray"
WRITE = "CREATE (:Written)"
TEXTS = {"query": WRITE, "text": WRITE, "isolation": "snapshot", "read": "bookmark"}
"""The values of the fields that take no other text, or with which an accepted request would write."""

FOR_BROWSERS = (HomeHandler, FileHandler, ResourceHandler)
"""The routes whose URLs are made by browsers or by OAuth, which may add parameters."""
TAKE_FILES = (SyncChangeHandler, ImportHandler)


def example(schema, named, name="", stray=None):
    """Return a value of a JSON Schema with its required fields, and those on the path ``stray`` to an unknown one."""
    schema = resolved(schema, named)
    if "properties" in schema:
        wanted = {*schema.get("required", ()), *(stray or ())[:1]}
        found = {
            field: example(part, named, field, stray[1:] if stray and stray[0] == field else None)
            for field, part in schema["properties"].items()
            if field in wanted
        }
        return found | {STRAY: 1} if stray == () else found
    if schema.get("type") == "array":
        return [example(schema.get("items", {}), named, name, stray)]
    values = {"integer": 1, "number": 1, "boolean": True, "object": {}}
    return schema["enum"][-1] if "enum" in schema else values.get(schema.get("type"), TEXTS.get(name, "x"))


def resolved(schema, named):
    if "anyOf" in schema:
        return resolved(next(one for one in schema["anyOf"] if one.get("type") != "null"), named)
    return resolved(named[schema["$ref"].rpartition("/")[2]], named) if "$ref" in schema else schema


def objects(schema, named, path=()):
    """Yield the path to each object with defined fields, at any depth."""
    schema = resolved(schema, named)
    if schema.get("type") == "array":
        yield from objects(schema.get("items", {}), named, path)
    elif "properties" in schema and schema.get("additionalProperties") is not True:
        yield path
        for field, part in schema["properties"].items():
            yield from objects(part, named, (*path, field))


def with_a_stray(schema, named=None):
    return [example(schema, named, stray=path) for path in objects(schema, named)]


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    files = tmp_path_factory.mktemp("sync")
    with serve(mcp=True, mcp_tools="all", sync_directory=str(files)) as served:
        yield served, files


@pytest.fixture
def unchanged(shared):
    """Yield a server, and check afterwards that it has written nothing."""
    served, files = shared
    position = served.database.storage.position
    yield served
    assert served.database.storage.position == position and not list(files.iterdir())


def http_requests(served):
    """Yield the method, path, body and headers of requests to every route, each with one unknown part."""
    application = make_application(served.server.endpoint)
    described = describe(application)
    for path in [*stranger.paths(), *described["paths"], *(f"/window/0/api/memory/{name}" for name in OPERATIONS)]:
        kind = next((r.target for r in application.wildcard_router.rules if r.matcher.regex.match(path)), None)
        if kind is None or (kind is MemoryHandler and path not in described["paths"]):
            continue  # a template, MCP's port, or no operation
        if issubclass(kind, MemoryHandler) and path.startswith("/window") and path.split("/")[-1] not in OPERATIONS:
            continue
        for method in map(str.upper, kind.methods()):
            body = {"query": WRITE} if path == "/query" else None
            yield method, path, body, {f"Memoradb-{STRAY}": "1"}
            if kind not in FOR_BROWSERS:
                yield method, f"{path}?{STRAY}=1", body, {}
                if method == "POST" and kind not in TAKE_FILES and kind.takes not in OPEN:
                    yield method, path, f"{STRAY}=1".encode() if kind is SignInHandler else {STRAY: 1}, {}
    for template, methods in described["paths"].items():
        if "post" in methods:
            path = template
            for part in (part for part in methods["post"].get("parameters", ()) if part["in"] == "path"):
                path = path.replace(f"{{{part['name']}}}", example(part["schema"], {}))
            schema = methods["post"]["requestBody"]["content"]["application/json"]["schema"]
            for body in with_a_stray(schema, described["components"]["schemas"]):
                yield "POST", path, body, {}
    yield "POST", "/query", {"query": WRITE + " " * ON_LOOP_BYTES, STRAY: 1}, {}
    yield "POST", "/query", msgspec.msgpack.encode({"query": WRITE, STRAY: 1}), {"Content-Type": MSGPACK}
    yield "POST", "/query", {"query": WRITE}, {"Memoradb-Spaces": json.dumps({"read": {STRAY: ["a"]}})}


def over_http(served):
    cookies = served.request("GET", "/", headers={"Accept": "text/html"}).headers.get_all("Set-Cookie")
    signed_in = {"Cookie": "; ".join(cookie.partition(";")[0] for cookie in cookies)}
    for method, path, body, headers in http_requests(served):
        answer = served.request(method, path, body, signed_in | headers)
        yield (method, path, body, headers), answer.body.decode() if answer.status == 400 else ""
    answer = served.request("POST", "/mcp", {}, {f"Memoradb-{STRAY}": "1"}, served.config.mcp_port)
    yield "/mcp", answer.body.decode()


def over_the_wire(served):
    for kind in get_args(messages.Message):
        (schema,), named = msgspec.json.schema_components([kind])
        for fields in with_a_stray(schema, named):
            for padding in ("", " " * ON_LOOP_BYTES) if kind is messages.Run else ("",):  # another decoder
                payload = msgspec.msgpack.encode(fields | ({"query": WRITE + padding} if padding else {}))
                with Talk(served, hello=kind is not messages.Hello) as client:
                    client.socket.sendall(encode_frame(Frame(messages._TYPES[kind], payload)))
                    text = client.refusal().error["message"]
                if text != f"A server does not take {kind.__name__}.":
                    yield (kind, fields), text


def over_mcp(served):
    found = []

    async def work(client):
        for tool in callable_tools(Client("all")).values():
            for arguments in with_a_stray(tool.input_schema):
                found.append(((tool.name, arguments), await refused(client, tool.name, **arguments)))

    talk(served.mcp_url, work)
    yield from found
    # `memoradb mcp --url` can choose its tools. The reference server defines those of `server-memory`.
    steps = [
        ("tool", {"tools": tools, "name": tool.name, "arguments": arguments})
        for tools in TOOL_SETS
        if tools != "server-memory"
        for tool in callable_tools(Client(tools)).values()
        for arguments in with_a_stray(tool.input_schema)
    ]
    steps += [("prompt", {"name": one["name"], "arguments": {STRAY: "1"}}) for one in PROMPTS]
    steps += [("resource", {"name": f"{one.uri.partition('?')[0]}?{STRAY}=1"}) for one in (*RESOURCES, *TEMPLATES)]
    for kind, step in steps:
        answer = served.request("POST", f"/api/v1/assistant/{kind}", step)
        yield step, answer.body.decode() if answer.status == 400 else ""


@pytest.mark.gate
def test_every_request_refuses_an_unknown_field_by_its_name_and_writes_nothing(unchanged):
    for protocol, at_least in (over_http, 300), (over_the_wire, 25), (over_mcp, 60):
        refusals = list(protocol(unchanged))
        missed = [f"{request}: {text[-200:]}" for request, text in refusals if f"{STRAY}`" not in text.lower()]
        assert not missed, "\n".join(missed)
        assert len(refusals) >= at_least, "the search has lost requests"


@pytest.mark.parametrize(
    ("method", "path", "body", "headers", "hint"),
    [
        ("POST", "/query", {"query": WRITE, "params": {}}, {}, "Did you mean `parameters`?"),
        ("POST", "/query", {"query": WRITE, "timeout": 1}, {}, "Did you mean `timeout_ms`?"),
        ("POST", "/query", {"query": WRITE, "origin": {"reasons": "x"}}, {}, "Did you mean `reason`?"),
        ("POST", "/query", {"query": WRITE}, {"memoradb-space": "a"}, "Did you mean `Memoradb-Spaces`?"),
        ("POST", "/query", {"query": WRITE}, {"Memoradb_Spaces": "a"}, "Did you mean `Memoradb-Spaces`?"),
        ("POST", "/query?read_only=1", {"query": WRITE}, {}, "This request takes no parameters."),
        ("GET", "/api/v1/nodes/1/related?dept=2", None, {}, "Did you mean `depth`?"),
        ("GET", "/api/v1/nodes/1/related", {"depth": 2}, {}, "Put its parameters into the URL."),
        ("POST", "/api/v1/edges", {"weight": 1}, {}, "The fields are `from`, `kind`, `to`."),
    ],
)
def test_the_error_names_the_nearest_field_or_else_all(unchanged, method, path, body, headers, hint):
    answer = unchanged.request(method, path, body, headers)
    assert (answer.status, answer.json()["hint"]) == (400, hint)


def test_only_a_client_is_refused_a_field_of_a_later_release():
    fields = {"id": 1, "query": "RETURN 1", "parameters": {STRAY: 1}, "readonly": True, "terms": {"key": "k", "new": 1}}
    frame = Frame(FrameType.RUN, msgspec.msgpack.encode(fields))
    for decode in (messages.from_frame, messages.from_large_frame):
        run = decode(frame)
        assert (run.parameters, run.terms.key, run.read_only) == ({STRAY: 1}, "k", False)
        with pytest.raises(RemoteProtocolError, match="Did you mean `read_only`"):
            decode(frame, is_from_client=True)


# --- an empty restriction

EMPTY = "restriction of spaces is empty"


@pytest.mark.parametrize("text", ["", " ", "{}", '{"read": {}}', '{"read": {"names": []}, "home": "ada"}'])
def test_an_empty_restriction_is_refused_in_every_protocol(unchanged, text):
    for path, port in ("/query", 0), ("/api/v1/memory/store", 0), ("/mcp", unchanged.config.mcp_port):
        answer = unchanged.request("POST", path, {"query": WRITE}, {"Memoradb-Spaces": text}, port)
        assert answer.status == 400 and EMPTY in answer.json()["detail"]
    if text.strip():
        run = {"id": 1, "query": WRITE, "terms": {"spaces": json.loads(text)}}
        for kind, fields in (FrameType.RUN, run), (FrameType.BEGIN, {"id": 1, "terms": run["terms"]}):
            with Talk(unchanged) as client:
                client.socket.sendall(encode_frame(Frame(kind, msgspec.msgpack.encode(fields))))
                assert EMPTY in client.receive().error["message"]


@pytest.mark.parametrize(
    "restrict",
    [
        lambda db, _: db.restricted(),
        lambda db, _: db.restricted([], read_spaces=[]),
        lambda db, folder: db.sync.init(folder, spaces=[]),
        lambda db, _: db.execute("CREATE TOKEN t FOR ada SPACES $none", {"none": []}),
        lambda db, _: db.execute("DENY MATCH {*} ON GRAPH * FOR (n) WHERE n.space IN [] TO PUBLIC"),
    ],
)
def test_an_empty_list_of_spaces_is_refused(tmp_path, restrict):
    with memoradb.open() as db, pytest.raises(ArgumentError, match=EMPTY):
        restrict(db, tmp_path)


@pytest.mark.parametrize("url", ["http_url", "wire_url"])
def test_two_restrictions_that_share_no_space_see_nothing(unchanged, url):
    with memoradb.connect(getattr(unchanged, url)) as db:
        assert not db.restricted("ada").restricted("bo").execute("MATCH (n) RETURN n").rows
