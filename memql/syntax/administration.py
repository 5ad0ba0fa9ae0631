"""Parse the statements that administer users, roles, tokens, databases and servers.

They have no plan and may hold a password, so they stay out of the grammar and never reach a cache or the log as text.
Each is one of the ``PATTERNS``, which are matched against the lexer's tokens.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import cache
from typing import Any, Final

from msgspec import Struct

from memoradb.core.errors import ArgumentError, MemQLSyntaxError, ParameterMissing, UnsupportedFeature

from .tokens import OPERATORS, Token, tokenize

_SETTINGS: Final = (
    "[SET [PLAINTEXT] PASSWORD <password>] [[SET PASSWORD] CHANGE (NOT REQUIRED | REQUIRED:change)] "
    "[SET STATUS (ACTIVE | SUSPENDED:status)] [SET HOME DATABASE <home>] [SET HOME SPACE <space>]"
)
_PRIVILEGE: Final = (
    "(ACCESS ON (DATABASE | DATABASES) | MATCH '{' '*' '}' ON (GRAPH | GRAPHS) "
    "| WRITE ON (GRAPH | GRAPHS) | ERASE ON (GRAPH | GRAPHS):privilege) "
    "<databases> [FOR '(' <n> ')' WHERE <m> '.' <key> ('=' <space> | IN <spaces>)]"
)
_WAIT: Final = "[WAIT [<seconds> [SECONDS | SECOND | SEC]] | NOWAIT]"
PATTERNS: Final = {
    "create_database": "CREATE [OR REPLACE:replaces] DATABASE <name> [IF NOT EXISTS:if_not_exists] " + _WAIT,
    "drop_database": "DROP DATABASE <name> [IF EXISTS:if_exists] [DESTROY DATA:destroys] " + _WAIT,
    "restore_database": "CREATE DATABASE <name> FROM DROPPED <dropped>",
    "drop_dropped": "DROP DROPPED DATABASE <name> [IF EXISTS:if_exists]",
    "show_dropped": "SHOW DROPPED DATABASES",
    "show_databases": "SHOW [HOME | DEFAULT:only] (DATABASES | DATABASE) [<name>]",
    "show_servers": "SHOW SERVERS",
    "alter_server": "ALTER SERVER <server> (DRAIN | RESUME:verb)",
    "create_user": f"CREATE [OR REPLACE:replaces] USER <name> [IF NOT EXISTS:if_not_exists] {_SETTINGS}",
    "change_password": "ALTER CURRENT USER SET PASSWORD FROM <old_password> TO <password>",
    "alter_user": f"ALTER USER <name> [IF EXISTS:if_exists] {_SETTINGS}",
    "drop_user": "DROP USER <name> [IF EXISTS:if_exists]",
    "create_role": "CREATE ROLE <name> [IF NOT EXISTS:if_not_exists]",
    "drop_role": "DROP ROLE <name> [IF EXISTS:if_exists]",
    "grant_role": "GRANT (ROLE | ROLES) <roles> TO <users>",
    "revoke_role": "REVOKE (ROLE | ROLES) <roles> FROM <users>",
    "grant": f"(GRANT | DENY:verb) {_PRIVILEGE} TO <roles>",
    "revoke": f"REVOKE [GRANT | DENY:verb] {_PRIVILEGE} FROM <roles>",
    "create_token": "CREATE TOKEN <name> [FOR <user>] [SPACES <spaces>] [READ SPACES <read_spaces>] "
    "[READ ONLY:read_only] [EXPIRES <expires>]",
    "drop_token": "DROP TOKEN <name> [FOR <user>] [IF EXISTS:if_exists]",
    "show_current_user": "SHOW CURRENT USER",
    "show_users": "SHOW USERS",
    "show_roles": "SHOW ROLES",
    "show_privileges": "SHOW [USER <user> | ROLE <role>] PRIVILEGES",
    "show_tokens": "SHOW TOKENS",
    "set_quota": "ALTER (DATABASE | USER:holder) <names> SET QUOTA [SIZE <size>] [REQUESTS <requests>] "
    "[STATEMENTS <statements>]",
    "remove_quota": "ALTER (DATABASE | USER:holder) <names> REMOVE QUOTA",
    "show_quotas": "SHOW QUOTAS",
}
"""By kind. ``[]`` is optional and ``(|)`` a choice; either records its words in a field if it ends with ``:field``."""

_NO_TYPES: Final = (
    "Describe the graph with constraints, such as CREATE CONSTRAINT FOR (n:Person) REQUIRE n.name IS :: STRING. "
    "SHOW CONSTRAINTS lists them."
)
_PLAIN_DATABASES: Final = "Databases are only created and dropped by name. SHOW DATABASES lists them."
_UNSUPPORTED: Final = (
    ("(ALTER|SHOW) CURRENT GRAPH ", "Graph types are not supported.", _NO_TYPES),
    ("(CREATE|DROP) (OR REPLACE )?GRAPH TYPE ", "Graph types are not supported.", _NO_TYPES),
    ("(CREATE|DROP) (OR REPLACE )?GRAPH ", "A database has one graph.", "CREATE DATABASE makes another."),
    ("(CREATE|ALTER|DROP) TABLE ", "A graph has no tables.", f"CREATE and SET add labels and properties. {_NO_TYPES}"),
    ("SHOW (GRAPH|TABLE)S? ", "A database has one graph, and no tables.", "CALL db.schema.outline() describes it."),
    ("ALTER (INDEX|CONSTRAINT) ", "An index or constraint cannot be altered.", "Drop it, and create it again."),
    ("(START|STOP) DATABASE ", "Databases cannot be started or stopped.", "They open on use, and close when idle."),
    (r"\w+ (OR REPLACE )?(ALIAS|ALIASES|COMPOSITE) ", "Databases have no aliases or parts.", _PLAIN_DATABASES),
    (
        r"\w+ (OR REPLACE )?DATABASE \S+ (\w+ )*(OPTIONS?|TOPOLOGY|ACCESS|LANGUAGE|DUMP|CASCADE|RESTRICT) ",
        "Databases have no such options.",
        _PLAIN_DATABASES,
    ),
)
"""Statements of Neo4j, GQL and SQL that have no pattern: how their shape starts, the message and the hint."""

_ALTERED: Final = ("USER", "CURRENT", "DATABASE", "SERVER")
_ON_A_DATABASE: Final = ("create_database", "drop_database", "restore_database", "drop_dropped", "show_databases")
"""The kinds whose field ``name`` names a database."""

TEXT_MAX: Final = 65_536
"""Characters of an administration statement. A server parses them on its event loop."""

_NAME, _TEXT = r"(?:\w+|`|\$) ", "['$] "
_NAMES: Final = f"{_NAME}(?:<COMMA> {_NAME})*"
_TEXTS: Final = rf"(?:\$ |<LSQB> (?:{_TEXT}(?:<COMMA> {_TEXT})*)?<RSQB> )"
_LISTS: Final = {
    "roles": _NAMES,
    "users": _NAMES,
    "databases": f"<STAR> |{_NAMES}",
    "names": f"<STAR> |{_NAMES}",
    "spaces": _TEXTS,
    "read_spaces": _TEXTS,
}
_NUMBERS: Final = ("size", "requests", "statements")
_FIELDS: Final = (
    _LISTS
    | dict.fromkeys(_NUMBERS, f"<INT> |{_TEXT}")
    | dict.fromkeys(("password", "old_password", "space", "expires", "server"), _TEXT)
    | {"seconds": "<INT> "}
)
"""The tokens that a field accepts, as ``_shape`` writes them. Other fields take one name."""

_GAP: Final = r"(?:\s++|//[^\n]*+|/\*(?s:.*?)\*/)"
_START: Final = re.compile(
    rf"{_GAP}*+(?:CYPHER\s++\d++\s++)?(?P<explain>EXPLAIN{_GAP}++)?"
    rf"(?:(?P<use>USE){_GAP}++(?P<name>\w+|`[^`]+`|\$\w+)(?=[\s;/]|$)"
    rf"|(?P<alone>GRANT|DENY|REVOKE|ALTER)\b|(?P<verb>CREATE|DROP|SHOW|START|STOP){_GAP}++"
    rf"(?:(?:OR|REPLACE|HOME|DEFAULT|DROPPED)\s++){{0,2}}"
    rf"(?P<noun>USER(?!\s+DEFINED)|ROLE|TOKEN|DATABASE|SERVER|PRIVILEGE|QUOTA|CURRENT"
    r"|ALIAS(?:ES)?|COMPOSITE|GRAPH|TABLE)S?\b"
    rf"(?!{_GAP}*+=))",  # `CREATE user = (a)` names a path
    re.IGNORECASE,
)
_PASSWORD: Final = re.compile(r"\b(SET\s++(?:\w++\s++)?PASSWORD)\b(?!\s*+(?:[.=:+]|CHANGE\b|\$))(?s:.*)", re.IGNORECASE)


class Command(Struct, frozen=True):
    """A parsed statement, with the values of its parameters in its ``fields``. Absent parts have no field."""

    kind: str
    """A key of ``PATTERNS``, or ``use`` with the fields ``name`` and ``rest``."""
    fields: dict[str, Any]
    text: str
    """The statement without its passwords."""
    tail: str = ""
    """The YIELD or WHERE that follows a SHOW."""
    is_explained: bool = False
    """Whether EXPLAIN precedes it, which only checks its form."""


def without_passwords(text: str) -> str:
    """Cut a text off at its first password, even if it is no valid statement.

    >>> without_passwords("CRATE USER ada SET PASSWORD 'secret'"), without_passwords("SET password.x = 1")
    ('CRATE USER ada SET PASSWORD ******', 'SET password.x = 1')
    """
    return _PASSWORD.sub(r"\1 ******", text)


def is_administration(text: str) -> bool:
    """Return whether a text starts like one of the ``PATTERNS``, or with ``USE``."""
    return type(text) is str and _START.match(text) is not None


def parse_administration(text: str, parameters: Mapping[str, Any] | None = None) -> Command | None:
    """Return the command, or None if the first words are not those of an administration statement.

    >>> parse_administration("grant role a, `b c` to $who;", {"who": "ada"}).fields
    {'roles': ['a', 'b c'], 'users': ['ada']}

    Raises:
        MemQLError: the statement is malformed, or a parameter is missing or of the wrong type.
    """
    if (start := _START.match(text)) is None:
        return None
    if start["use"]:
        name, rest = _field("name", tokenize(start["name"]), parameters or {}), text[start.end() :].strip()
        rest = "" if rest == ";" else "EXPLAIN " * bool(start["explain"]) + rest
        return Command("use", {"name": _folded(name), "rest": rest}, text[: start.end()])
    try:
        tokens = tokenize(text) if len(text) <= TEXT_MAX else []
    except MemQLSyntaxError:
        tokens = []  # its message could quote a password
    if tokens and tokens[-1].type == "SEMI":
        tokens.pop()
    if any(token.type == "SEMI" for token in tokens):
        raise MemQLSyntaxError("Send one statement at a time.", hint="`memoradb shell` runs several.")
    first = max(start.start("alone"), start.start("verb"))
    tokens, tail = [token for token in tokens if token.start_pos >= first], ""
    if (start["verb"] or "").upper() == "SHOW":
        end = next((i for i, token in enumerate(tokens) if token.type in ("YIELD", "WHERE")), len(tokens))
        tokens, tail = tokens[:end], text[tokens[end].start_pos : tokens[-1].end_pos] if tokens[end:] else ""
    shape = "".join(f"{_shape(token)} " for token in tokens)
    for kind, pattern in PATTERNS.items():
        if found := _compiled(pattern).fullmatch(shape):
            fields: dict[str, Any] = {}
            for name, words in found.groupdict().items():
                if words and f"<{name}>" in pattern and not start["explain"]:
                    first = shape.count(" ", 0, found.start(name))
                    value = _field(name, tokens[first : first + words.count(" ")], parameters or {})
                    is_database = name in ("home", "dropped") or (name == "name" and kind in _ON_A_DATABASE)
                    fields[name] = _folded(value) if is_database else value
                elif words:
                    fields[name] = words.strip()
            shown = " ".join("******" if token.type == "STRING" else token.value for token in tokens)
            return Command(kind, fields, shown if "password" in fields else text, tail, bool(start["explain"]))
    for beginning, message, hint in _UNSUPPORTED:
        if re.match(beginning, shape):
            raise UnsupportedFeature(message, hint=hint)
    verb, noun = (start["alone"] or start["verb"]).upper(), (start["noun"] or "").upper()
    if verb == "ALTER" and (noun := shape.removeprefix("ALTER ").partition(" ")[0]) not in _ALTERED:
        hint = "ALTER concerns a USER, a DATABASE's quota or a SERVER. MATCH and SET change the graph."
        raise MemQLSyntaxError("This ALTER statement is not valid.", hint=hint)
    raise _malformed(verb, noun, text)


def _folded(database: str) -> str:
    """Return a database's name in lower case, as Neo4j does. Other letters than ASCII stay, and are refused later."""
    return database.lower() if database.isascii() else database


def _shape(token: Token) -> str:
    if token.type in ("STRING", "PARAM") or token.value[0] == "`":
        return token.value[0].replace('"', "'")
    return token.value.upper() if token.value.isidentifier() else f"<{token.type}>"


@cache
def _compiled(pattern: str) -> re.Pattern[str]:
    groups = [""]
    for part in re.findall(r"'.'|<\w+>|:\w+[\])]|\w+|\S", pattern):
        if part in "[(":
            groups.append("")
        elif part[-1] in "])":
            inner, name = groups.pop(), f"P<{part[1:-1]}>" if part[0] == ":" else ":"
            groups[-1] += f"(?{name}{inner}){'?' * (part[-1] == ']')}"
        elif part[0] == "<":
            groups[-1] += f"(?P{part}{_FIELDS.get(part[1:-1], _NAME)})"
        else:
            groups[-1] += part if part == "|" else f"<{OPERATORS[part[1]]}> " if part[0] == "'" else f"{part} "
    return re.compile(groups[0])


def _field(name: str, tokens: list[Token], parameters: Mapping[str, Any]) -> Any:
    from .lower_expressions import parameter_name, unescape
    from .retag import name_of

    values: list[Any] = []
    for token in tokens:
        if token.type == "PARAM":
            if (key := parameter_name(token)) not in parameters:
                raise ParameterMissing(f"Expected parameter: {key}.")
            given = parameters[key]
            values += given if name in _LISTS and isinstance(given, list | tuple) else [given]
        elif token.type not in ("COMMA", "LSQB", "RSQB"):
            values.append(unescape(token) if token.type == "STRING" else name_of(token))
    if name in _NUMBERS and type(values[0]) is not str:
        return str(values[0])
    if name != "expires" and not all(
        type(value) is str and not re.search("[\ud800-\udfff]", value) for value in values
    ):
        raise ArgumentError(f"The {name.replace('_', ' ')} must be text.")
    return values if name in _LISTS else values[0]


def _malformed(verb: str, noun: str, text: str) -> MemQLSyntaxError:
    forms = [pattern for pattern in PATTERNS.values() if re.match(rf"(\((\w+ \| )?)?{verb}", pattern)]
    forms = [pattern for pattern in forms if noun in pattern.split("[SET")[0]]
    shown = ", or ".join(re.sub(r":\w+|'| \| SECOND \| SEC", "", pattern) for pattern in forms)
    shown = re.sub(r"\((\w+) \| \1S\)", r"\1", shown).replace("( <n> ) WHERE <m> . <key>", "(n) WHERE n.space")
    rules = " Rights concern databases and spaces, not labels or properties." * (verb in ("GRANT", "DENY", "REVOKE"))
    rules += " A name with - or . goes in backticks." * (noun == "DATABASE" and bool(re.search(r"[-.]", text)))
    return MemQLSyntaxError(f"This {verb} statement is not valid.{rules}", hint=f"Write {shown}." if forms else None)
