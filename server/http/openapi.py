"""Describe the HTTP API in OpenAPI 3.1, from the table of routes, the handlers and the memory operations."""

from __future__ import annotations

import inspect
import re
from collections.abc import Iterator
from typing import Any, Final

import msgspec
from tornado.web import Application

from memoradb.core.version import __version__
from memoradb.memory.memory import OPERATIONS

from ..fields import OPEN
from ..formats.http_values import JSON
from .base import Handler
from .memory import MemoryHandler
from .shapes import Problem

Schema = dict[str, Any]

_GROUP: Final = re.compile(r"\(([^()]*)\)")
_OBJECT: Final[Schema] = {"type": "object", "additionalProperties": True}


class OpenApiHandler(Handler):
    """GET /api/v1/openapi.json: the description of this API. It needs no token."""

    def authenticate(self) -> None:
        pass

    async def get(self) -> None:
        described: Schema = describe(self.application) | {"servers": [{"url": self.prefix or "/"}]}
        if self.is_stranger:
            described["info"] |= {"version": "v1"}  # that of the routes, not of the program
        self.answer(described)


def describe(application: Application) -> Schema:
    """Return the description of all routes but OAuth's, and the window's, which only its own page may use."""
    shapes: Schema = {}

    def schema(shape: Any, is_request: bool = False) -> Schema:
        (found,), named = msgspec.json.schema_components([shape], ref_template="#/components/schemas/{name}")
        for name, one in named.items():
            further = {"additionalProperties": any(name == kind.__name__ for kind in OPEN)}
            shapes[name] = one | further if is_request else one
        return found if shape else _OBJECT

    failed = {"description": "An error.", "content": {"application/problem+json": {"schema": schema(Problem)}}}

    def described(kind: type[Handler], text: str, takes: Schema | None, gives: Schema) -> Schema:
        content = {kind.media_type: {"schema": gives if kind.media_type == JSON else {"type": "string"}}}
        answers = {str(kind.success): {"description": "Success.", "content": content}, "default": failed}
        found: Schema = {"summary": text.partition("\n")[0], "description": text, "responses": answers}
        if takes:
            is_required = kind is MemoryHandler or (kind.takes is not None and not kind.has_optional_body)
            found["requestBody"] = {"required": is_required, "content": {JSON: {"schema": takes}}}
        return found

    paths: dict[str, Schema] = {}
    for pattern, kind in _routes(application):
        if kind is MemoryHandler:
            for name, one in OPERATIONS.items():
                post = described(kind, one.description, one.input_schema(), one.output_schema())
                paths[_GROUP.sub(one.command, pattern)] = {"post": post | {"operationId": name, "tags": ["memory"]}}
            continue
        for method in kind.methods():
            path, parameters = _template(pattern, kind, method)
            takes = schema(kind.takes, is_request=True) if method == "post" else None
            found = described(kind, inspect.getdoc(kind) or "", takes, schema(kind.gives))
            paths.setdefault(path, {})[method] = found | {"parameters": parameters}
    return {
        "openapi": "3.1.0",
        "info": {"title": "MemoraDB", "version": __version__},
        "paths": _with_items(paths),
        "components": {
            "schemas": _with_items(shapes),
            "securitySchemes": {"token": {"type": "http", "scheme": "bearer"}},
        },
        "security": [{"token": []}, {}],
    }


def _with_items(part: Any) -> Any:
    """Return a copy in which each array names its items. JSON Schema does not need that, but generators do."""
    if isinstance(part, list):
        return list(map(_with_items, part))
    if not isinstance(part, dict):
        return part
    copy = {key: _with_items(value) for key, value in part.items()}
    if copy.get("type") == "array":
        copy.setdefault("items", {})
    return copy


def _routes(application: Application) -> Iterator[tuple[str, type[Handler]]]:
    rules: list[Any] = application.wildcard_router.rules
    for rule in rules:
        if not (pattern := rule.matcher.regex.pattern.removesuffix("$")).startswith(("/window/", r"/\.well")):
            yield pattern.replace("\\.", "."), rule.target


def _template(pattern: str, kind: type[Handler], method: str) -> tuple[str, list[Schema]]:
    """Return a route's path and parameters. Each group of the pattern is named like the method's argument."""
    names = list(inspect.signature(getattr(kind, method)).parameters)[1:]
    parameters: list[Schema] = []

    def named(group: re.Match[str]) -> str:
        values = {"enum": group[1].split("|")} if "|" in group[1] else {"pattern": f"^{group[1]}$"}
        name = names[len(parameters)]
        parameters.append({"name": name, "in": "path", "required": True, "schema": {"type": "string", **values}})
        return f"{{{name}}}"

    path = _GROUP.sub(named, pattern)
    for name, default in kind.counts.items():
        parameters.append(
            {"name": name, "in": "query", "schema": {"type": "integer", "minimum": 0, "default": default}}
        )
    return path, parameters
