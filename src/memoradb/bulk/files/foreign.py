"""Recognise files that the bulk import does not read, and say how to bring them in."""

from __future__ import annotations

import os
import shlex
from typing import Any, Final

from memoradb.core.errors import ArgumentError

from ..hints import shell_word
from .text_blocks import open_file
from .urls import is_url

_MEMORY: Final = "Import it as memories: memoradb memory import {quoted}"
_NETWORKX: Final = "Save it as GraphML, or convert it: networkx.write_graphml(networkx.read_%s({path!r}), 'g.graphml')"
_ENDINGS: Final = {
    ".numbers": ("a spreadsheet of Numbers", "Export it as xlsx or CSV."),
    **dict.fromkeys(
        (".md", ".markdown"),
        ("Markdown", f"{_MEMORY}\nFor a graph of passages: memoradb import FOLDER --format documents"),
    ),
    ".af": ("an export of Letta", _MEMORY),
    ".gexf": ("GEXF", _NETWORKX % "gexf"),
    ".gml": ("GML", _NETWORKX % "gml"),
}
_SCRIPTS: Final = (".cypher", ".cypherl", ".cql", ".cyp", ".memql")
_SQL: Final = (".sql", ".pgsql", ".psql", ".ddl")
_DUMPS: Final = (".dump", ".backup")
_CONVERSATIONS: Final = (("ChatGPT", {"mapping", "title"}), ("Claude", {"chat_messages", "uuid"}))
_MEMORIES: Final = (
    ("server-memory", {"entityType", "observations"}),
    ("server-memory", {"relationType", "from", "to"}),
    ("server-memory", {"entities", "relations"}),
    ("Letta", {"agents", "blocks"}),
    ("Letta", {"core_memory"}),
    ("mem0", {"memory", "id"}),
)


def refuse_ending(path: str, ending: str) -> None:
    """Raise ``ArgumentError`` for ``path`` if files with this ending need another tool."""
    refuse_url(path)
    if ending in _ENDINGS:
        raise _refusal(path, *_ENDINGS[ending])


def refuse_url(path: str) -> None:
    """Raise ``ArgumentError`` for the URL of a database, since the messages about a file would show its password."""
    if is_url(path):
        hint = "Give it as the only source of `memoradb import`, or of import_tables."
        raise ArgumentError("The URL of a database stands in place of a file.", hint=hint)


def instead_of_importing(path: str, ending: str, directory: str) -> str | None:
    """Say how to load a script or a dump into a directory. Return None for other endings.

    These are no reason to refuse a file, since a table may have such a name if an option gives its format.
    """
    shell = f"memoradb shell --data {shell_word(directory)}"
    importing = f"memoradb import --data {shell_word(directory)}"
    if ending in _SCRIPTS:
        return f"{path} is named like a script of statements. To run it:\n  {_piped(path, shell)}"
    if ending in _SQL:
        return (
            f"{path} is named like an SQL dump, which only the database system that wrote it can read. "
            "Load it there, and import that database. For SQLite, or for PostgreSQL:\n"
            f"  {_piped(path, 'sqlite3 restored.db')} && {importing} restored.db\n"
            f"  createdb restored && {_piped(path, 'psql restored')} && {importing} postgresql:///restored"
        )
    if ending in _DUMPS and _begins_with(path, b"PGDMP"):
        return (
            f"{path} is a dump of PostgreSQL. Restore it there, and import that database:\n"
            f"  createdb restored && pg_restore -d restored {shell_word(path)} && {importing} postgresql:///restored"
        )
    if ending in _DUMPS:
        return (
            f"{path} is named like a dump of Neo4j, which only Neo4j can read. Load it there with neo4j-admin, "
            "export the graph with CALL apoc.export.json.all('graph.json'), and import that file:\n"
            f"  {importing} graph.json"
        )
    return None


def _piped(path: str, command: str) -> str:
    """Return a command line that gives a file, which may be compressed, to a command as its input."""
    if path.lower().endswith(".gz"):
        return f"gzip -dc {shell_word(path)} | {command}"
    return f"{command} < {shell_word(path)}"


def _begins_with(path: str, magic: bytes) -> bool:
    if not os.path.isfile(path):
        return False
    with open_file(path) as file:
        return file.read(len(magic)) == magic


def refuse_folder(path: str, names: set[str]) -> None:
    """Raise ``ArgumentError`` if the names of the data files in a folder or archive are those of chats or notes."""
    if {"conversations.json", "user.json"} <= names or {"conversations.json", "users.json"} <= names:
        raise _refusal(path, "an export of conversations", _MEMORY)
    if any(name.endswith(".md") for name in names - {"README.md"}):
        refuse_ending(path, ".md")


def refuse_exported_tables(path: str, root: str) -> None:
    """Raise ``ArgumentError`` if the table at ``root``, which lies below ``path``, is one of our open tables."""
    if os.path.isdir(os.path.join(os.path.dirname(root), "_memoradb")):
        raise _refusal(path, "tables of `memoradb export --tables`", "They are for `memoradb query --tables`.")


def check_record(path: str, record: dict[str, Any], has_label: bool) -> str | None:
    """Check whether a file's first JSON record comes from a memory tool. With a label, flat ones only get a note.

    Raises:
        ArgumentError: the record cannot become a node.
    """
    match record:
        case {"results": [dict(first), *_]} | {"memories": [dict(first), *_]} | {"conversations": [dict(first), *_]}:
            record = first
    for tool, marks in (*_CONVERSATIONS, *_MEMORIES):
        if record.keys() >= marks:
            if has_label and (tool, marks) in _MEMORIES:
                return f"every record becomes a node; for an export of {tool}, use `memoradb memory import` instead"
            raise _refusal(path, f"an export of {tool}", _MEMORY)
    return None


def _refusal(path: str, what: str, way: str) -> ArgumentError:
    hint = way.format(path=path, quoted=shlex.quote(path))
    return ArgumentError(f"{path} holds {what}, which the bulk import does not read.", hint=hint)
