"""What a tool does is independent of empty values in its optional arguments."""

import json
from contextlib import ExitStack

import pytest

import memoradb
from memoradb.core.clock import ManualClock
from memoradb.core.errors import ArgumentError
from memoradb.core.rng import SeededRandom
from memoradb.memory.memory import OPERATIONS
from memoradb.memory.text.off_record import kept_out_by
from memoradb.server.access.tokens import add_token
from memoradb.server.app import running
from memoradb.server.config import ServerConfig
from memoradb.server.mcp import server_memory
from memoradb.server.mcp.arguments import as_meant
from memoradb.server.mcp.catalogue import callable_tools
from memoradb.server.mcp.forms import CLEAR, FORMS
from memoradb.server.mcp.relay import TOOL_SETS, Client
from tests.ports import free_port
from tests.server.served import Served

PROJECT = "example.org/shop"
EMPTY = {"string": "", "array": [], "object": {}, "integer": 0, "number": 0.0, "boolean": False}
SETS = [name for name in TOOL_SETS if name != "server-memory"]


class Store:
    """A served store in which each optional input makes a difference. Equal calls give equal ids and times."""

    def __init__(self, stack, path, space=None):
        self.space = space
        clock = ManualClock(1_800_000_000 * 10**9)
        self.db = stack.enter_context(memoradb.open(path, durability="relaxed", clock=clock, random=SeededRandom(1)))
        memory, own = self.db.memory, {"space": space, "project": PROJECT}
        turns = [{"role": "user", "content": "Always run the linter first"}, {"role": "assistant", "content": "Yes."}]
        self.prompt = memory.add(turns, session="chat", **own).ids[0]
        memory.store("Ada lives in Paris", subject="Ada", predicate="lives_in", object="Paris", **own)
        links = {"about": ["Ada"], "concepts": ["food"], "cues": "allergy", "metadata": {"ticket": 7}}
        self.id = memory.store("Ada cannot eat walnuts", pinned=True, personal=True, **links, **own).id
        memory.store("Ada gets a lemon cake", type="decision", based_on=self.id, **own)
        memory.store("Bo keeps bees", space="other")
        self.transaction = memory.store("The shop opens at nine", **own).transaction
        self.headers = {}
        if space:
            secret = add_token(str(path), "ada", spaces=(space, "team"))
            self.headers = {"Authorization": f"Bearer {secret}"}
        config = ServerConfig(http_port=free_port(), wire_port=free_port(), mcp_port=0)
        self.served = Served(self.db, stack.enter_context(running(self.db, config)))

    def call(self, tools, name, arguments):
        step = {"name": name, "tools": tools, "arguments": arguments, "projects": [PROJECT]}
        answer = self.served.request("POST", "/api/v1/assistant/tool", step, self.headers)
        assert answer.status == 200, (name, arguments, answer.body)
        return answer.json()["text"]

    def state(self):
        nodes = self.db.execute("MATCH (n) RETURN id(n) AS id, labels(n), properties(n) ORDER BY id")
        links = "MATCH (a)-[r]->(b) RETURN id(r) AS id, id(a), type(r), id(b), properties(r) ORDER BY id"
        return nodes.rows, self.db.execute(links).rows


@pytest.fixture
def stack(manual_jobs):
    with ExitStack() as stack:
        yield stack


def plain_calls(tool, store, label):
    """Return calls with only the arguments that they need. ``label`` keeps the texts of the tool sets apart."""
    by_name = {
        "query": "MATCH (m:Memory) RETURN m.content ORDER BY m.content",
        "content": f"Ada likes {label} tea",
        "items": [{"content": f"Ada has {label} cats"}],
        "names": ["food"],
        "id": store.id,
        "ids": [store.id],
        "number": store.transaction,
        "space": "team",
        **dict.fromkeys(("to", "task", "prompt"), "What can Ada eat?"),
        "start": "Ada",
    }
    required = {name: by_name[name] for name in tool.input_schema.get("required", ())}
    stored = [
        {"content": f"Use {label} spelling", "type": "preference"},
        {"content": f"Run the {label} linter", "type": "decision", "based_on": [store.prompt]},
        {"content": f"Ada lives in {label}", "subject": "Ada", "predicate": "lives_in", "object": label},
        {"content": f"The {label} build passed", "steps": [{"tool": "make"}]},
    ]
    shared = {"items": [{"content": f"Bo has {label} dogs"}], "about": ["Bo"], "personal": True, "space": "team"}
    mistakes = [store.db.memory.store(f"{label} mistake {n}", space=store.space).id for n in range(3) if tool.destroys]
    further = {
        "recall": [{"question": "What can Ada eat?"}, {"id": store.id}],
        "context": [{"task": "Buy a cake for the office party in the mountains"}],
        "store": stored,
        "storeAll": [{"items": stored}, shared],
        "update": [{"id": store.id, "content": f"Ada cannot eat {label} walnuts"}],
        "forget": [
            {"ids": mistakes[:1]},
            {"ids": mistakes[1:2], "wrong": True},
            {"ids": mistakes[2:], "mode": "archive"},
        ],
    }
    calls = further.get(tool.operation, [])
    if tool.operation not in ("update", "forget"):  # they refuse a call that changes nothing
        calls = [required, *calls]
    return [call for call in calls if call.keys() <= tool.input_schema["properties"].keys()]


def filled(schema, given):
    """Add a placeholder for each argument that is not given, also within lists of objects."""
    arguments = {}
    for name, own in schema["properties"].items():
        if name not in given:
            arguments[name] = placeholder(own)
        elif "properties" in own.get("items", ()):
            arguments[name] = [filled(own["items"], item) for item in given[name]]
        else:
            arguments[name] = given[name]
    return arguments


def placeholder(schema):
    """Return the least value that a schema allows."""
    return schema["enum"][0] if "enum" in schema else schema.get("minimum", EMPTY[schema["type"]])


@pytest.mark.gate
@pytest.mark.parametrize("space", [None, "work"])
def test_every_tool_with_all_placeholders_does_what_the_plain_call_does(stack, tmp_path, space):
    plain, full = (Store(stack, tmp_path / name, space) for name in ("plain", "full"))
    for tools in SETS:
        for tool in callable_tools(Client(tools)).values():
            calls = plain_calls(tool, plain, tools)
            assert calls and calls == plain_calls(tool, full, tools)
            for given in calls:
                sent = filled(tool.input_schema, given)
                assert full.call(tools, tool.name, sent) == plain.call(tools, tool.name, given), tool.name
                assert kept_out_by(tool.name, sent) == kept_out_by(tool.name, given)  # capture reads the call too
                assert full.state() == plain.state(), (tool.name, given)


@pytest.mark.parametrize("empty", ["", None])
def test_an_empty_string_or_null_is_a_placeholder_for_every_type(empty):
    for tools in SETS:
        for tool in callable_tools(Client(tools)).values():
            schema = tool.input_schema
            optional = dict.fromkeys(schema["properties"].keys() - schema.get("required", ()), empty)
            assert as_meant(schema, optional, may_name_default=False) == {}


def test_the_tools_of_the_reference_server_have_no_optional_argument():
    for name in server_memory._TOOLS:
        schema = server_memory._listed(name).input_schema
        assert filled(schema, {}).keys() == set(schema.get("required", ()))


def test_no_form_has_the_name_of_an_input():
    for tool in callable_tools(Client("all")).values():
        if tool.operation:
            assert not {*FORMS, CLEAR} & {parameter.name for parameter in OPERATIONS[tool.operation].parameters}


RULE = {"content": "Run the linter", "type": "decision", "based_on": ["PROMPT"]}
FACT = {"content": "Ada lives in Rome", "subject": "Ada", "predicate": "lives_in", "object": "Rome"}
ORDERS = [
    ("core", "update_memory", {"id": "ID", "importance": "low"}, {"pinned": False}, {"pin": "unpin"}),
    ("all", "update_memory", {"id": "ID", "importance": "high"}, {"personal": False}, {"privacy": "ordinary"}),
    ("all", "update_memory", {"id": "ID", "importance": "low"}, {"about": []}, {"clear": ["about"]}),
    ("all", "update_memory", {"id": "ID", "importance": "low"}, {"concepts": '["nuts"]'}, {"new_concepts": ["nuts"]}),
    ("all", "update_memory", {"id": "ID", "importance": "low"}, {"concepts": []}, {"clear": '["concepts"]'}),
    ("all", "update_memory", {"id": "ID", "importance": "low"}, {"cues": []}, {"clear": "cues"}),
    ("core", "store_memory", {"content": "Tabs", "type": "preference"}, {"everywhere": False}, {"scope": "project"}),
    ("team", "store_memory", {"content": "Ada is tall"}, {"everywhere": True}, {"scope": "Everywhere"}),
    ("core", "store_memory", RULE, {"permits": False}, {"permission": "none"}),
    ("core", "store_memory", {"content": "Push at will"}, {"permits": True}, {"permission": "granted"}),
    ("all", "store_memory", FACT, {"functional": False}, {"cardinality": "many"}),
    (
        "all",
        "store_memories",
        {"items": [{"content": "It broke", "steps": [{"tool": "make"}]}]},
        {"items": [{"content": "It broke", "steps": [{"tool": "make", "ok": False}]}]},
        {"items": [{"content": "It broke", "steps": [{"tool": "make", "outcome": "failed"}]}]},
    ),
    (
        "all",
        "build_context",
        {"task": "Paint the roof violet by spring, then fetch nine brushes and call the plumber"},
        {"min_fit": 0},
        {"threshold": 0.01},
    ),
    ("all", "memory_statistics", {}, {"space": "other"}, {"only_space": "other"}),
]
"""A tool and a plain call of it, then a released input that changes what the call does, and the same as a form."""


@pytest.mark.parametrize(("tools", "name", "plain", "released", "form"), ORDERS)
def test_a_released_input_keeps_its_meaning_which_its_form_has_too(stack, tmp_path, tools, name, plain, released, form):
    outcomes = []
    for number, more in enumerate(({}, released, form)):
        store = Store(stack, tmp_path / str(number))
        arguments = json.dumps(plain | more).replace("PROMPT", store.prompt).replace("ID", store.id)
        outcomes.append((store.call(tools, name, json.loads(arguments)), store.state()))
    assert outcomes[0] != outcomes[1] == outcomes[2]


def test_a_form_refuses_other_words():
    schema = callable_tools(Client("all"))["update_memory"].input_schema
    with pytest.raises(ArgumentError, match="`pin` is one of pin, unpin, not 'yes'"):
        as_meant(schema, {"pin": "yes"})
    with pytest.raises(ArgumentError, match="`clear` is one of about, concepts, cues, not 'content'"):
        as_meant(schema, {"clear": ["content"]})


def test_the_empty_space_is_the_default_one_for_a_caller_that_may_use_it(stack, tmp_path):
    store = Store(stack, tmp_path, "work")
    store.headers = {"Authorization": f"Bearer {add_token(str(tmp_path), 'bo', spaces=('work', ''))}"}
    store.call("all", "store_memory", {"content": "Bo rows a boat", "space": ""})
    assert [found.content for found in store.db.memory.recent()] == ["Bo rows a boat"]


def test_empty_values_keep_their_meanings_outside_tools(stack, tmp_path):
    store = Store(stack, tmp_path)
    for empty in ({"spaces": []}, {"limit": 0}):
        assert store.db.memory.recall("walnuts", **empty) == []
        answer = store.served.request("POST", "/api/v1/memory/recall", {"question": "walnuts", **empty})
        assert answer.json()["memories"] == []
