"""The tools and the resource of MCP's reference memory server, with its schemas and replies.

Its replies have no pages, so these are not limited in size.
``memory.transfer.reference_graph`` maps its graph to memories.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Awaitable, Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import mcp_types as types
import msgspec
from mcp.server.lowlevel import Server
from mcp.shared.exceptions import MCPError

from memoradb.core.caller import Action
from memoradb.core.errors import ArgumentError, MemoraDBError
from memoradb.core.version import __version__
from memoradb.memory.operations.entities import changeEntities, readEntities
from memoradb.memory.transfer.reference_graph import CHANGES

from .app import Context, Handlers
from .arguments import as_meant
from .large import attached
from .relay import Client

if TYPE_CHECKING:
    from memoradb.memql.result import StatementResult

    from ..endpoint import Endpoint
    from ..session import Session

URI: Final = "memory://knowledge-graph"


def _object(properties: dict[str, Any]) -> dict[str, Any]:
    return {"type": "object", "properties": properties} | ({"required": list(properties)} if properties else {})


def _records(properties: dict[str, Any]) -> dict[str, Any]:
    return {"type": "array", "items": _object(properties)}


_TEXT: Final = {"type": "string"}
_TEXTS: Final = {"type": "array", "items": _TEXT}
_ENTITIES: Final = {"entities": _records({"name": _TEXT, "entityType": _TEXT, "observations": _TEXTS})}
_RELATIONS: Final = {"relations": _records({"from": _TEXT, "to": _TEXT, "relationType": _TEXT})}
_GRAPH: Final = _ENTITIES | _RELATIONS
_DELETED: Final = {"success": {"type": "boolean"}, "message": _TEXT}
_FILTERS: Final[dict[str, Any]] = {"query": str, "names": list[str]}


class _Tool(NamedTuple):
    description: str
    inputs: dict[str, Any]
    outputs: dict[str, Any]


_TOOLS: Final = {
    "create_entities": _Tool(
        "Add people, places or things to the knowledge graph, each with a type and observations. Known names are "
        "skipped.",
        _ENTITIES,
        _ENTITIES,
    ),
    "create_relations": _Tool(
        "Link entities by their names. Use the active voice for the type, such as works_at.", _RELATIONS, _RELATIONS
    ),
    "add_observations": _Tool(
        "Record observations about entities that exist, one fact in each text.",
        {"observations": _records({"entityName": _TEXT, "contents": _TEXTS})},
        {"results": _records({"entityName": _TEXT, "addedObservations": _TEXTS})},
    ),
    "delete_entities": _Tool("Remove entities, their observations and relations.", {"entityNames": _TEXTS}, _DELETED),
    "delete_observations": _Tool(
        "Remove observations from entities, given their exact texts.",
        {"deletions": _records({"entityName": _TEXT, "observations": _TEXTS})},
        _DELETED,
    ),
    "delete_relations": _Tool("Remove relations from the knowledge graph.", _RELATIONS, _DELETED),
    "read_graph": _Tool("Return all entities and relations of the knowledge graph.", {}, _GRAPH),
    "search_nodes": _Tool(
        "Find the entities whose name, type or observations contain a text, ignoring case, with their relations.",
        {"query": _TEXT},
        _GRAPH,
    ),
    "open_nodes": _Tool(
        "Return the entities with exactly these names, and their relations.", {"names": _TEXTS}, _GRAPH
    ),
}


class GraphHandlers(Handlers):
    """The SDK callbacks of this tool set."""

    def __init__(self, endpoint: Callable[[], Awaitable[Endpoint]], client: Client, address: str) -> None:
        super().__init__(endpoint, client, address)
        self._offered = {name: tool for name, tool in _TOOLS.items() if not (client.read_only and name in CHANGES)}
        self._file = "" if client.read_only else client.memory_file
        """The file that is still to be imported."""
        self._importing = asyncio.Lock()
        self._subscribers: set[str] = set()

    def server(self) -> Server[Any]:
        """Build the MCP server."""
        return Server(
            "memoradb",
            title="MemoraDB",
            version=__version__,
            on_list_tools=self.list_tools,
            on_call_tool=self.call_tool,
            on_list_resources=self.list_resources,
            on_list_resource_templates=self.list_templates,
            on_read_resource=self.read_resource,
            on_subscribe_resource=partial(self._subscription, self._subscribers.add),
            on_unsubscribe_resource=partial(self._subscription, self._subscribers.discard),
        )

    async def _after_import(self, context: Context) -> Session:
        """Return the session for a request, first importing the file. A damaged file fails one request."""
        session = await self._session(context)
        async with self._importing:
            if self._file and session.may(Action.WRITE):
                from .memory_file import import_file

                importing = await self._session(context, is_model=False)  # the file is the user's
                faults = await importing.perform(partial(import_file, self._file))
                self._file = ""
                if faults:
                    raise ArgumentError(
                        f"MEMORY_FILE_PATH was not fully imported: {faults}. Tell the user, then repeat this call."
                    )
        return session

    async def list_tools(self, context: Context, params: Any) -> types.ListToolsResult:
        read_only = await self._is_read_only(context)
        return types.ListToolsResult(tools=[_listed(n) for n in self._offered if not (read_only and n in CHANGES)])

    async def call_tool(self, context: Context, params: types.CallToolRequestParams) -> types.CallToolResult:
        name, (arguments, decoding_ns) = params.name, attached(params.arguments)
        try:
            session = await self._after_import(context)
            session.decoding_ns = decoding_ns
            from .calls import Work, find, perform

            operation = changeEntities if name in CHANGES else readEntities
            given = _inputs(name, find(self._offered, name), arguments)
            work = Work(operation.statement, operation.statement_parameters(given), partial(_reply, name))
            reply = await perform(
                session, work, operation.writes, self._origin(context, params), self._is_retry(context)
            )
        except MemoraDBError as error:
            return types.CallToolResult(content=[types.TextContent(text=error.message)], is_error=True)
        if operation.writes and _connection(context) in self._subscribers:
            await context.session.send_resource_updated(URI)
        texts = [reply["text"], *([f"Secrets replaced by [secret]: {reply['masked']}"] if reply.get("masked") else [])]
        return types.CallToolResult(
            content=[types.TextContent(text=t) for t in texts], structured_content=reply["data"]
        )

    async def list_resources(self, context: Context, params: Any) -> types.ListResourcesResult:
        graph = types.Resource(
            uri=URI,
            name="knowledge-graph",
            title="Knowledge Graph",
            description="All entities and relations.",
            mime_type="application/json",
        )
        return types.ListResourcesResult(resources=[graph])

    async def list_templates(self, context: Context, params: Any) -> types.ListResourceTemplatesResult:
        return types.ListResourceTemplatesResult(resource_templates=[])

    async def read_resource(self, context: Context, params: Any) -> types.ReadResourceResult:
        if params.uri != URI:
            raise MCPError(types.INVALID_PARAMS, f"The only resource is {URI}.", {"uri": params.uri})
        try:
            session, parameters = await self._after_import(context), readEntities.statement_parameters({})
            from ..request import Request

            request = Request(readEntities.statement, parameters, read_only=True)
            reply = await session.run(request, partial(_reply, "read_graph"))
        except MemoraDBError as error:
            raise MCPError(types.INTERNAL_ERROR, error.message) from error
        contents = types.TextResourceContents(uri=URI, mime_type="application/json", text=reply["text"])
        return types.ReadResourceResult(contents=[contents])

    async def _subscription(self, change: Callable[[str], None], context: Context, params: Any) -> types.EmptyResult:
        if params.uri == URI:
            change(_connection(context))
        return types.EmptyResult()


def _connection(context: Context) -> str:
    """Identify the client. Over stdio, each has handlers of its own."""
    return "" if context.request is None else context.request.headers.get("mcp-session-id", "")


def _listed(name: str) -> types.Tool:
    tool, reads = _TOOLS[name], name not in CHANGES
    deletes = tool.outputs is _DELETED
    return types.Tool(
        name=name,
        title=name.replace("_", " ").title(),
        description=tool.description,
        input_schema=_object(tool.inputs),
        output_schema=_object(tool.outputs),
        annotations=types.ToolAnnotations(
            read_only_hint=reads, destructive_hint=deletes, idempotent_hint=reads or deletes, open_world_hint=False
        ),
    )


def _inputs(name: str, tool: _Tool, arguments: dict[str, Any]) -> dict[str, Any]:
    """Map a tool's only argument to the inputs of its operation. Unknown arguments are ignored."""
    if not tool.inputs:
        return {}
    (argument,) = tool.inputs
    arguments = as_meant(_object(tool.inputs), arguments)
    if arguments and argument not in arguments:
        raise ArgumentError(f"`{name}` takes no `{min(arguments)}`.", hint=f"Did you mean `{argument}`?")
    try:
        value = msgspec.convert(arguments.get(argument), _FILTERS.get(argument, list))
    except msgspec.ValidationError as error:
        raise ArgumentError(f"Invalid `{argument}` for `{name}`: {error}") from None
    return {"change": name, "items": value} if name in CHANGES else {argument: value}


def _reply(name: str, result: StatementResult) -> dict[str, Any]:
    """Return a reply's ``text``, its structured ``data``, and how many secrets were ``masked``."""
    outputs, (row,) = _TOOLS[name].outputs, result.rows()
    if outputs is _DELETED:
        text = f"{name.removeprefix('delete_').capitalize()} deleted successfully"
        return {"text": text, "data": {"success": True, "message": text}}
    data, masked = dict(zip(outputs, row, strict=False)), None if outputs is _GRAPH else row[1]
    text = json.dumps(data if outputs is _GRAPH else row[0], indent=2, ensure_ascii=False)
    return {"text": text, "data": data, "masked": masked}
