"""The console's requests: run a script, complete a word, export a result, and describe the graph's schema."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any, ClassVar, Final, Literal, NamedTuple

import msgspec

from memoradb.core.errors import ArgumentError, Cancelled, MemoraDBError, RemoteProtocolError
from memoradb.core.origin import Origin
from memoradb.core.outcomes import may_have_written
from memoradb.core.values import Value
from memoradb.display.picture import NODES_MAX, RELATIONSHIPS_MAX
from memoradb.memql.result import StatementResult
from memoradb.memql.syntax.administration import parse_administration
from memoradb.memql.syntax.completion import KEYWORDS, complete, read_names
from memoradb.memql.syntax.print_expressions import print_map_key
from memoradb.memql.syntax.script import split_statements
from memoradb.memql.syntax.tokens import RESERVED

from ..formats.http_values import JSON
from ..request import Request
from ..running.scheduler import Task
from ..session import Access
from ..transport.decoding import decode_json
from ..transport.runs import encoded
from ..transport.traffic import Payload
from .console_results import csv_file, exported, json_file, shown
from .home import contents
from .window import WindowHandler

STATEMENTS_MAX: Final = 100
"""Statements in one script. The reply holds the results of all."""

_ORIGIN: Final = Origin(tool="console")
_FILES: Final = {"csv": (csv_file, "text/csv; charset=utf-8"), "json": (json_file, JSON)}
_BLANK: Final = re.compile(r"(?>\s|//[^\n]*|/\*.*?\*/)*+", re.DOTALL)
_MODE: Final = re.compile(rf"{_BLANK.pattern}(EXPLAIN|PROFILE)\b", re.DOTALL | re.IGNORECASE)


class Script(msgspec.Struct):
    """The body of each request."""

    text: str = ""
    parameters: str = ""
    """A JSON object or a MemQL map."""
    mode: Literal["", "EXPLAIN", "PROFILE"] = ""
    """Replaces each statement's own mode. Nothing is written if it is set."""
    id: str = ""
    """A random name, by which the page can cancel the script."""
    by_property: bool = False
    """Whether an export gives each property of a column of elements a column."""


class _Statement(NamedTuple):
    """A statement as the console runs it."""

    query: str
    mode: str
    """EXPLAIN, PROFILE or empty."""
    used: str | None
    """The database that its USE names."""


class ConsoleHandler(WindowHandler):
    """POST ``api/console/ACTION``. With ``?as_of=POSITION``, a script reads the state that an earlier AS OF has read.

    DELETE ``api/console/run?id=ID`` cancels a script, whose answer then tells how far it got. Closing the connection
    cancels it too.
    """

    takes = Script
    texts = ("refresh", "id")
    counts: ClassVar[Mapping[str, int]] = {"as_of": 0}
    _task: Task | None = None
    _is_cancelled = False

    def authenticate(self) -> None:
        super().authenticate()
        # A script may use other databases or administer, for which the owner of this one lacks the caller's rights.
        self.needs_engine = self.path_args[0] in ("complete", "schema", "diagram") or self._reads_past

    @property
    def _reads_past(self) -> bool:
        return "as_of" in self.request.query_arguments

    @property
    def _scripts(self) -> dict[tuple[str, str], ConsoleHandler]:
        """This server's running scripts, by their browser's cookie and their id."""
        return self.settings.setdefault("scripts", {})

    async def post(self, action: str) -> None:
        try:
            request = msgspec.convert(await self.body(), Script)
        except msgspec.ValidationError as error:
            raise RemoteProtocolError(f"{error}.") from None
        if action == "run":
            await self.send_json(await self._run_cancellably(request))
        elif action == "complete":
            await self.send_json(await self.session.perform(partial(_completions, request)))
        elif action in ("schema", "diagram"):
            self.session.is_background = True
            await self.send_json(await self.session.perform(_schema if action == "schema" else _diagram))
        else:
            await self._export(request, action)

    def delete(self, _: str) -> None:
        """Cancel a script, and answer whether it was running at this server."""
        running = self._scripts.get((self.cookie, self.get_query_argument("id", "")))
        if running is not None:
            running._is_cancelled = True
            if running._task is not None:
                running._task.cancel()
        self.answer(running is not None)

    def _next_task(self) -> Task:
        """Return the cancellation token of the script's next statement, or raise ``Cancelled``."""
        if self._is_cancelled:
            raise Cancelled("The script was cancelled.")
        self._task = self.session.task()
        return self._task

    async def _export(self, request: Script, format: str) -> None:
        encode, media_type = _FILES[format]

        def file_of(result: StatementResult) -> Payload:
            return encoded(encode(*exported(result, request.by_property)), result)

        reading = Request(request.text, await self._parameters(request.parameters), read_only=True)
        await self.send(await self.session.run(reading, file_of), media_type)

    async def _run_cancellably(self, request: Script) -> dict[str, Any]:
        key = (self.cookie, request.id)
        if request.id:
            self._scripts[key] = self
        try:
            return await self._run(request)
        finally:
            self._scripts.pop(key, None)

    async def _run(self, request: Script) -> dict[str, Any]:
        """Run each statement in its own transaction, until one fails. Return the ``Outcome`` of ``requests.ts``."""
        script = request.text
        given = await self._parameters(request.parameters)
        as_of = await self.session.transaction_at(self.count("as_of")) if self._reads_past else None
        statements = await self.session.call(lambda: list(_statements(script)))
        has_databases = self.session.server.databases is not None
        results: list[dict[str, Any]] = []
        problems: list[dict[str, Any]] = []
        may_have_committed = False
        for end, text in statements:
            statement = _prepared(text, request.mode, given)
            place = partial(_place, script, end - len(statement.query))
            is_read_only = request.mode == "PROFILE" or as_of is not None
            asked = Request(statement.query, given, read_only=is_read_only, as_of=as_of, origin=_ORIGIN)
            position = self.session.status().bookmark
            try:
                result = await self.session.run(asked, shown, self._next_task())
            except MemoraDBError as error:
                # IN TRANSACTIONS and some procedures commit before they fail, which only the log shows.
                may_have_committed = may_have_written(error) or self.session.status().bookmark != position
                severity = "info" if self._is_cancelled and isinstance(error, Cancelled) else "error"
                message = f"{error.message} {error.hint or ''}".strip()
                problems.append({"severity": severity, "message": message, "place": place(error.to_dict())})
                break
            summary = result["summary"]
            result["text"] = text
            result["source"] = {
                "database": statement.used if has_databases else None,
                "as_of": summary.get("as_of"),
            }
            result["is_explained"] = statement.mode == "EXPLAIN"
            result["has_written"] = statement.mode != "EXPLAIN" and _has_written(summary)
            results.append(result)
            for note in summary.pop("notifications", ()):
                severity = "warning" if note["severity"] == "WARNING" else "info"
                problems.append({"severity": severity, "message": note["description"], "place": place(note)})
        return {
            "results": results,
            "problems": problems,
            "statements": len(statements),
            "may_have_written": may_have_committed or any(result["has_written"] for result in results),
        }

    async def _parameters(self, text: str) -> dict[str, Value]:
        if not text.strip():
            return {}
        hint = "Write them like {name: 'Ada', since: date('2020-01-01')}."
        try:
            values = [await self.session.call(partial(decode_json, text.encode()))]
        except ValueError, RecursionError:
            reading = Request(f"RETURN {text}", read_only=True)
            try:
                values = await self.session.run(reading, lambda rows: rows.values[0], self._next_task())
            except Cancelled:
                raise
            except MemoraDBError as error:
                raise ArgumentError(f"The parameters are not valid: {error.message}", hint=hint) from None
        if len(values) != 1 or not isinstance(values[0], dict):
            raise ArgumentError("The parameters must be a map.", hint=hint)
        return values[0]


def _statements(script: str) -> Iterator[tuple[int, str]]:
    """Yield the end offset and the text of each statement that is more than a comment."""
    statements, end = split_statements(script), 0
    if len(statements) > STATEMENTS_MAX:
        message = f"The console runs at most {STATEMENTS_MAX} statements at once."
        raise ArgumentError(message, hint="Use `memoradb shell` for longer scripts.")
    for text in statements:
        end = script.index(text, end) + len(text)
        if not _BLANK.fullmatch(text):
            yield end, text


def _prepared(text: str, mode: str, parameters: Mapping[str, Value]) -> _Statement:
    """Find a statement's database and mode. A given ``mode`` replaces its own, and follows USE, as PROFILE must."""
    own_mode, body = _without_mode(text)
    use, database = "", None
    try:
        command = parse_administration(body, parameters)
    except MemoraDBError:
        command = None  # running the statement reports it
    if command is not None and command.kind == "use" and command.fields["rest"]:
        use = f"{command.text} "
        database = command.fields["name"]
        inner_mode, body = _without_mode(command.fields["rest"])
        own_mode = own_mode or inner_mode
    return _Statement(f"{use}{mode} {body}" if mode else text, mode or own_mode, database)


def _without_mode(text: str) -> tuple[str, str]:
    """Return the EXPLAIN or PROFILE with which a statement begins, if any, and the text after it."""
    found = _MODE.match(text)
    return (found[1].upper(), text[found.end() :]) if found else ("", text)


def _has_written(summary: Mapping[str, Any]) -> bool:
    """Return whether a statement that ran has changed something. Those on users and databases count nothing."""
    return "transaction" in summary or bool(summary["counters"]) or summary["query_type"] == "s"


def _place(script: str, shift: int, problem: dict[str, Any]) -> dict[str, int] | None:
    """Locate an error or a notification in the script. One without a length covers the word at its position."""
    if not problem.get("position"):
        return None
    start = max(0, shift + problem["position"]["offset"])
    word = re.match(r"`[^`]*`|\w+|.", script[start:])
    end = start + (problem.get("length") or (word.end() if word else 0))
    return {"from": _units(script[:start]), "to": _units(script[:end]), "line": script.count("\n", 0, start) + 1}


def _units(text: str) -> int:
    """Return a text's length as JavaScript counts it."""
    return len(text.encode("utf-16-le")) // 2


def _completions(request: Script, access: Access) -> dict[str, Any]:
    parameters = re.findall(r"""[{,]\s*"?(\w+)"?\s*:""", request.parameters)  # the map may be unfinished
    length, words = complete(request.text, read_names(access.execute, parameters))
    return {"from": _units(request.text[: len(request.text) - length]), "words": words}


def _schema(access: Access) -> dict[str, Any]:
    """Return the graph's names as a statement writes them, and the keywords for the editor to colour."""
    labels, types = ([(print_map_key(name), count) for count, name in names] for _, _, names in contents(access))
    keys = list(map(print_map_key, access.execute("CALL db.propertyKeys()").column("propertyKey")))
    return {"labels": labels, "types": types, "keys": keys, "keywords": [*KEYWORDS, *map(str.lower, RESERVED)]}


def _diagram(access: Access) -> dict[str, Any]:
    """Return the largest labels with their properties, and the relationship types between them."""
    (_, _, counted), _ = contents(access)
    labels: dict[str, dict[str, Any]] = {
        name: {"name": name, "written": print_map_key(name), "total": total, "properties": []}
        for total, name in sorted(counted, reverse=True)[:NODES_MAX]
    }
    properties = access.execute(
        "CALL db.schema.nodeTypeProperties() YIELD nodeLabels, propertyName, propertyTypes "
        "RETURN nodeLabels[0], propertyName, propertyTypes"
    )
    for label, key, types in properties:
        if key is not None and label in labels:
            labels[label]["properties"].append([key, " or ".join(types)])
    patterns = access.execute(
        "CALL db.schema.patterns() YIELD source, type, target, count RETURN source, type, target ORDER BY count DESC"
    )
    edges = [{"from": a, "label": type, "to": b} for a, type, b in patterns if a in labels and b in labels]
    is_partial = len(labels) < len(counted) or len(edges) > RELATIONSHIPS_MAX
    return {"labels": list(labels.values()), "edges": edges[:RELATIONSHIPS_MAX], "partial": is_partial}
