"""A restricted caller gets the same answers from two stores that differ only in hidden spaces.

Operations, procedures, routes, tools and resources are found from their declarations, and their inputs are made from
the declared types. Both stores get hidden writes of the same shape, so that ids and positions agree and answers can be
compared exactly. In one, the hidden words are those of the visible spaces and much is deleted; the other has its own.
"""

import re
from contextlib import ExitStack
from urllib.parse import quote

import pytest

from memoradb.memory.memory import OPERATIONS
from memoradb.server.app import make_application
from memoradb.server.http.openapi import describe
from memoradb.server.mcp.catalogue import RESOURCES, TEMPLATES, tools_of
from memoradb.server.mcp.relay import Client
from tests.server.two_stores import Pair

TRIES = 5
"""Sets of inputs for each declaration."""


@pytest.fixture
def pair(tmp_path):
    with ExitStack() as stack:
        yield Pair(stack, tmp_path)


def test_every_memory_operation(pair):
    pair.make_sources()
    reads = [one for one in OPERATIONS.values() if not one.writes]
    for operation in (*reads, *(one for one in OPERATIONS.values() if one.writes), *reads):
        for _ in range(TRIES):
            given = operation.statement_parameters(pair.value("", operation.input_schema()))
            pair.compare(operation.name, pair.execute, operation.statement, given)
    pair.check(OPERATIONS, 0.7)
    pair.compare("as the owner", lambda number: (True, pair.served[number].database.memory.statistics().statuses))
    assert pair.problems, "the stores differ"


def test_every_procedure(pair):
    kinds = {"INTEGER": "integer", "FLOAT": "number", "NUMBER": "number", "BOOLEAN": "boolean", "MAP": "object"}
    engine = pair.served[0].database.query_engine
    procedures = [one for one in engine.procedures if one.name.removeprefix("memory.") not in OPERATIONS]
    for procedure in sorted(procedures, key=lambda one: one.mode == "WRITE"):
        for _ in range(TRIES if procedure.inputs else 1):
            given, arguments = {"node": pair.chance.randrange(100)}, []
            for field in procedure.inputs[: len(procedure.inputs) - pair.chance.randint(0, procedure.optional)]:
                type = re.match(r"\w+", field.type_text)[0]
                if type == "ANY":
                    type = pair.chance.choice(["INTEGER", "STRING", "NODE", "VECTOR"])
                given[field.name] = pair.value(field.name, {"type": (kinds | {"LIST": "array"}).get(type, "string")})
                arguments.append({"NODE": "n", "RELATIONSHIP": "r", "VECTOR": "[1.0, 2.0]"}.get(type, f"${field.name}"))
            if procedure.name.startswith("gds.") and "configuration" in {field.name for field in procedure.inputs}:
                # An algorithm refuses random names and options, so it gets a projection of all that the caller sees.
                for number in (0, 1):
                    pair.execute(number, "CALL gds.graph.project('all', '*', '*')", {})
                given |= {name: "all" for name in given if name.startswith("graphName")} | {"configuration": {}}
            columns = ", ".join(f"`{field.name}`" for field in procedure.outputs if not field.name.endswith("Millis"))
            statement = (
                "MATCH (n)-[r]->() WITH n, r ORDER BY abs(id(n) - $node), id(r) LIMIT 1 "
                f"CALL {procedure.name}({', '.join(arguments)}) {columns and f'YIELD {columns}'} RETURN {columns or 1}"
            )
            pair.compare(procedure.name, pair.execute, statement, given)
        if procedure.name == "db.erase":  # its purge drops projections, and would do so at another moment in each store
            for served in pair.served:
                served.database.execute("CALL db.awaitErasures(60)")
    pair.check([one.name for one in procedures], 0.4)


def test_every_route(pair):
    application = make_application(pair.served[0].server.endpoint)
    described = describe(application)
    shapes, routes = described["components"]["schemas"], []
    for path, methods in described["paths"].items():
        for method, route in methods.items():
            body = route.get("requestBody", {}).get("content", {}).get("application/json", {}).get("schema")
            routes.append((method.upper(), path, route.get("parameters", ()), body))
    for rule in application.wildcard_router.rules:  # the window's routes are not in the description
        if (pattern := rule.matcher.regex.pattern.rstrip("$")).startswith(r"/window/\w+/api/"):
            start, _, names = pattern.replace(r"\w+", "x", 1).rstrip(")").partition("(")
            if names == r"\w+":
                routes += [("POST", start + name, (), one.input_schema()) for name, one in OPERATIONS.items()]
            else:
                script = {"type": "object", "properties": {"text": {}}, "required": ["text"]}
                routes += [("POST" if names else "GET", start + name, (), script) for name in names.split("|")]
    for method, template, parameters, body in routes:
        is_brief = "/memory/" in template or "/feed" in template
        for attempt in range(TRIES if is_brief else 2 * TRIES):
            if is_brief and attempt >= 2 and template in pair.answered:
                break
            path, query = template, []
            for one in parameters:
                value = quote(str(pair.value(one["name"], one["schema"], shapes)))
                path = path.replace(f"{{{one['name']}}}", value)
                query += [f"{one['name']}={value}"] * (one["in"] == "query" and pair.chance.random() < 0.5)
            given = pair.value("", body, shapes) if body and method == "POST" else None
            pair.compare(template, pair.request, method, f"{path}?{'&'.join(query)}".rstrip("?"), given)
    pair.check({template for _, template, *_ in routes}, 0.5)


def test_every_tool_and_resource(pair):
    tools = [(name, tool) for name in ("all", "core") for tool in tools_of(Client(name))]
    for resource in (*RESOURCES, *TEMPLATES):
        for _ in range(TRIES):
            uri = re.sub(r"{(\w+)}", lambda name: pair.value(name[1], {}), resource.uri.replace("{offset}", "0"))
            pair.compare(resource.uri, pair.request, "POST", "/api/v1/assistant/resource", {"name": uri})
    pair.compare("prompt", pair.request, "POST", "/api/v1/assistant/prompt", {"arguments": {"topic": "Ada garden"}})
    pair.compare_quoted_values()
    for name, tool in sorted(tools, key=lambda one: one[1].writes):
        for _ in range(TRIES):
            step = {"name": tool.name, "tools": name, "arguments": pair.value("", tool.input_schema)}
            pair.compare(tool.name, pair.request, "POST", "/api/v1/assistant/tool", step | {"projects": ["apollo"]})
    pair.check({*(tool.name for _, tool in tools), *(one.uri for one in (*RESOURCES, *TEMPLATES))}, 0.8)
