"""Build helpful messages for syntax errors.

The parser stops at a token for which its state has no action. This module computes the terminals that were expected
there, describes them, and checks for common causes: a misspelt keyword, a reserved word used as a name, or syntax from
SQL or another language.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from typing import Any, Final

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import MemQLSyntaxError
from memoradb.core.spans import Span, shortened

from .suggest import closest, did_you_mean_keyword
from .tables import END, Tables
from .tokens import OPERATORS, RESERVED, Token

_OPERATORS: Final = frozenset(
    "OR XOR AND EQ NE LT LE GT GE PLUS MINUS STAR SLASH PERCENT CARET IN STARTS ENDS CONTAINS REGEX CONCAT "
    "ISNULL ISNOTNULL ISTYPED ISLABELED ISNORMALIZED DCOLON".split()
)
_BEHIND_OPERAND: Final = _OPERATORS | {"DOT", "LSQB", "COLON", "LBRACE", "AMP", "LOR"}
_EXPRESSION: Final = frozenset(
    "IDENT PARAM INT FLOAT STRING TRUE FALSE NULL LPAR LPAT LSQB LBRACE FNAME CASE LCOMP PCOMP QUANT REDUCE SUBQ "
    "ALLREDUCE SHORTESTPATH NOT MINUS PLUS".split()
)
_LABEL: Final = frozenset("IDENT BANG PERCENT DOLLAR DOLLARANY LPAR".split())
_CLAUSES: Final = frozenset(
    "MATCH OPTIONAL UNWIND WITH RETURN CREATE INSERT MERGE SET REMOVE DELETE DETACH FOREACH CALL LOAD LET FILTER FOR "
    "FINISH NEXT".split()
)
_STATEMENTS: Final = frozenset("SHOW DROP TERMINATE".split())
_PAGE: Final = frozenset("ORDER SKIP OFFSET LIMIT".split())
_PATH: Final = frozenset("ANY ALL SHORTEST WALK TRAIL ACYCLIC SIMPLE DIFFERENT REPEATABLE SHORTESTPATH".split())
_SYMBOLS: Final = {kind: f"`{text}`" for text, kind in OPERATORS.items()}
_WORDS: Final = {
    **_SYMBOLS,
    "IDENT": "a name",
    "LABEL": "a label",
    "FNAME": "a function",
    "STRING": "a string",
    "INT": "a whole number",
    "FLOAT": "a number",
    "PARAM": "a parameter",
    "LPAT": "`(`",
    "LCOMP": "`[`",
    "PCOMP": "`[`",
    "LOR": "`|`",
    "TYPE": "a type",
    "SIDE": "BOTH",
    "SEMI": "the end",
    END: "the end",
    "ORDER": "ORDER BY",
    "ASOF": "AS OF",
    "STARTS": "STARTS WITH",
    "ENDS": "ENDS WITH",
    "SUBQ": "EXISTS",
    "SHORTESTPATH": "shortestPath",
    "DOLLARANY": "`$any`",
}
_WORDS_MAX: Final = 9

_SQL_COMMENT: Final = re.compile(r"(?:^|\s)-- +[^\W\d]", re.MULTILINE)
_SEARCH_FORM: Final = (
    "SEARCH stands between the pattern of a MATCH and its WHERE: "
    "MATCH (n:Label) SEARCH n IN (FULLTEXT INDEX name FOR 'words' LIMIT 5) SCORE AS score, "
    "or with VECTOR INDEX name FOR a vector."
)
_COMMANDS: Final = ("SHOW", "TERMINATE")
_TWO_STATEMENTS: Final = (
    "SHOW and TERMINATE stand alone, with YIELD, WHERE and RETURN. "
    "Write two statements, and pass the result of the first as a parameter."
)
_MAP_COMPREHENSION: Final = ["LBRACE", "IDENT", "COLON", "IDENT", "IN"]
"""The tokens that start ``{k: v IN m | k: v}``."""
_FOREIGN: Final = {
    "SELECT": "MemQL reads with MATCH and answers with RETURN: MATCH (n:Person) RETURN n.name.",
    "UPDATE": "MemQL changes what MATCH found with SET: MATCH (n:Person) SET n.age = 30.",
    "HAVING": "Conditions on aggregates follow a WITH: WITH n.city AS city, count(*) AS c WHERE c > 1.",
    "OVER": "There are no window functions: sort with WITH ... ORDER BY, collect the rows, and UNWIND their positions.",
    "JOIN": "Patterns join: MATCH (a)-[:KNOWS]->(b).",
    "LIKE": "Strings are compared by STARTS WITH, ENDS WITH, CONTAINS, and by =~ for regular expressions.",
    "BETWEEN": "Comparisons chain: 1 <= n.x <= 10.",
    "ELIF": "CASE takes several branches: CASE WHEN ... THEN ... WHEN ... THEN ... ELSE ... END.",
    "FROM": "MemQL reads with MATCH: MATCH (n:Person).",
    "INTO": "MemQL writes with CREATE: CREATE (:Person {name: 'Ada'}).",
    "VALUES": "MemQL writes with CREATE: CREATE (:Person {name: 'Ada'}).",
    "EXCEPT": "Exclude the rows of the second query with WHERE NOT EXISTS { ... }.",
    "INTERSECT": "Require the rows of the second query with WHERE EXISTS { ... }.",
    **dict.fromkeys(
        ("BEGIN", "COMMIT", "ROLLBACK"),
        "Transactions are no statements: in Python write `with db.transaction():`, and in the shell :begin.",
    ),
    "COPY": "To load a file, run memoradb import, or use LOAD CSV FROM 'file:///people.csv' AS row.",
    "START": "START is gone from Cypher: MATCH with a condition finds the first nodes.",
}


def accepted(stack: Sequence[int], tables: Tables) -> set[str]:
    """Return the terminals that the parser would accept with this state stack, by simulating each one."""
    return {terminal for terminal in tables.actions[stack[-1]] if shifted(stack, tables, terminal)}


def shifted(stack: Sequence[int], tables: Tables, terminal: str) -> list[int] | None:
    """Return the state stack after a terminal, or None if the parser would reject it."""
    check_cancelled()
    states = list(stack)
    while True:
        action = tables.actions[states[-1]].get(terminal)
        if action is None:
            return None
        if action >= 0:
            return [*states, action]
        rule = tables.rules[-1 - action]
        if rule.length:
            del states[-rule.length :]
        states.append(tables.gotos[states[-1]][rule.origin])
        if terminal == END and states[-1] == tables.end:
            return states


def in_words(expected: Collection[str]) -> str:
    """Describe expected terminals, as in "an operator, `,` or the end"; return "" if there are too many."""
    rest = set(expected)
    words: list[str] = []
    if {"INT", "STRING", "CASE"} <= rest:
        words.append("an expression")
        rest -= _EXPRESSION
    if len(rest & _OPERATORS) > 5:
        words.append("an operator")
        rest -= _BEHIND_OPERAND
    if {"BANG", "PERCENT"} <= rest:
        words.append("a label")
        rest -= _LABEL
    if {"MATCH", "RETURN", "UNWIND"} <= rest:
        words.append("a clause")
        rest -= _CLAUSES | _STATEMENTS | _PAGE | {"EXPLAIN", "PROFILE", "VERBOSE", "ASOF", "SEARCH"}
        rest -= {"GROUP", "NULLSFIRST", "NULLSLAST", "WHEN", "LBRACE"}
    if len(rest & _PATH) > 2:
        rest -= _PATH
    words += sorted({_WORDS.get(kind, kind) for kind in rest}, key=_order)
    if len(words) > _WORDS_MAX:
        return ""
    return words[0] if len(words) == 1 else f"{', '.join(words[:-1])} or {words[-1]}" if words else ""


def _order(word: str) -> tuple[int, str]:
    """Return a sort key that orders names, symbols, keywords and finally the end of input."""
    if word == "the end":
        return 3, word
    return (0 if word.startswith("a ") else 1 if word.startswith("`") else 2), word


def unexpected(text: str, tokens: Sequence[Token], token: Any, expected: set[str]) -> MemQLSyntaxError:
    """Build the error for an unexpected ``token``, or for the end of input if it is not a ``Token``."""
    if not tokens:
        return MemQLSyntaxError(
            "There is no statement here.", span=Span(0, 0), hint="Write one, such as RETURN 1.", gqlstatus="42I03"
        )
    words = in_words(expected)
    hint = f"Expected {words}." if words else None
    if not isinstance(token, Token) and "INDEXES" in expected and len(tokens) == 2:
        from .completion import KEYWORDS

        if tokens[1].value.upper() not in KEYWORDS:  # SHOW TABLES, unlike the unfinished SHOW VECTOR
            token, hint = tokens[1], f"{hint} CALL db.schema.outline() describes the graph."
    if not isinstance(token, Token):
        end = tokens[-1].end_pos
        return MemQLSyntaxError("The statement ends too early.", span=Span(end, end), hint=hint, gqlstatus="42N45")
    place = next((i for i, t in enumerate(tokens) if t is token), 0)
    where = Span(token.start_pos, token.end_pos)
    if token.type == "SEMI" or (place and tokens[place - 1].type == "SEMI"):
        return MemQLSyntaxError(
            "One statement at a time.",
            span=where,
            hint="Run the statements one after the other.",
            gqlstatus="42I15",
        )
    if token.type in ("DOTDOT", "INT") and {"STAR", "RSQB"} <= expected and "PLUS" not in expected:
        return MemQLSyntaxError(
            f"Unexpected `{shortened(token.value)}`.",
            span=where,
            hint="The length of a relationship begins with a star, as in -[:KNOWS*1..3]->.",
            detail="InvalidRelationshipPattern",
        )
    detail = "InvalidRelationshipPattern" if _in_relationship(tokens, place) else "UnexpectedSyntax"
    status = "42I49" if token.type == "BANG" and text.startswith("!=", token.start_pos) else None
    hint = _habit(text, tokens, place, expected) or hint
    return MemQLSyntaxError(
        f"Unexpected `{shortened(token.value)}`.", span=where, hint=hint, detail=detail, gqlstatus=status
    )


def _in_relationship(tokens: Sequence[Token], place: int) -> bool:
    """Return whether the token at ``place`` is inside a relationship's brackets or arrow."""
    if place < 1:
        return False
    before = tokens[place - 1].type
    if before == "STAR" and tokens[place].type == "MINUS":
        return True
    return before == "MINUS" and tokens[place - 2].type in ("MINUS", "RSQB", "RPAR") and tokens[place].type != "LPAR"


def _opening(tokens: Sequence[Token], place: int) -> int | None:
    """Return the position of the innermost bracket of any kind that is still open at a token."""
    depth = 0
    for i in range(place - 1, -1, -1):
        if tokens[i].value in (")", "]", "}"):
            depth += 1
        elif tokens[i].value in ("(", "[", "{"):
            if not depth:
                return i
            depth -= 1
    return None


def _unsupported(tokens: Sequence[Token], place: int) -> str | None:
    """Return what to write instead, if the unexpected token belongs to syntax of Cypher or SQL that MemQL lacks."""
    token = tokens[place]
    kinds = [other.type for other in tokens]
    if token.type == "STRING" and place and _is_string_prefix(tokens[place - 1], token):
        return "Strings are not interpolated. Join the parts with +, as in 'Hello ' + name."
    words = [other.value.upper() for other in tokens[: place + 2]]
    if words[:3] in (["CREATE", "NODE", "TABLE"], ["CREATE", "REL", "TABLE"]):
        return (
            "Labels and types need no table. For a primary key, write "
            "CREATE CONSTRAINT FOR (n:Person) REQUIRE n.id IS NODE KEY."
        )
    if place and kinds[place - 1] == "STAR" and "SHORTEST" in words[place:]:
        return "SHORTEST stands before the pattern: MATCH p = SHORTEST 1 (a)-[:KNOWS]->{1,3}(b), or ALL SHORTEST."
    opening = _opening(tokens, place)
    if opening is None:
        return _TWO_STATEMENTS if _combines_commands(tokens, place) else None
    if token.value.upper() in ("WHERE", "|") and kinds[opening : opening + 5] == _MAP_COMPREHENSION:
        return (
            "There are no map comprehensions. Build the map from pairs: "
            "apoc.map.fromPairs([k IN keys(m) WHERE m[k] IS NOT NULL | [k, m[k]]])."
        )
    if token.type == "ORDER" and opening and kinds[opening - 1] == "FNAME":
        return "Sort the rows before the aggregate: WITH x ORDER BY y RETURN collect(x)."
    if token.type == "WHERE" and place == opening + 1 and _is_aggregate_filter(tokens, opening):
        return "Aggregates skip null, so put the condition in a CASE: count(CASE WHEN x > 1 THEN x END)."
    return None


def _is_string_prefix(prefix: Token, string: Token) -> bool:
    """Return whether a token marks an interpolated string, as ``s`` does in Cypher and ``f`` in Python."""
    return prefix.type == "IDENT" and prefix.value.lower() in ("s", "f") and prefix.end_pos == string.start_pos


def _is_aggregate_filter(tokens: Sequence[Token], opening: int) -> bool:
    """Return whether the bracket at ``opening`` follows a call and the word FILTER."""
    return opening > 1 and tokens[opening - 1].value.upper() == "FILTER" and tokens[opening - 2].type == "RPAR"


def _combines_commands(tokens: Sequence[Token], place: int) -> bool:
    """Return whether a token starts a SHOW or TERMINATE after another clause, or a clause after one of them."""
    if not place:
        return False
    word = tokens[place].value.upper()
    if word in _COMMANDS:
        return place + 1 < len(tokens) and tokens[place + 1].value.isalpha()
    follows_command = any(token.type in _COMMANDS for token in tokens[:place])
    return follows_command and word in _CLAUSES and word != "RETURN"  # RETURN may end a command


def _is_in_call(tokens: Sequence[Token], place: int, name: str) -> bool:
    """Return whether the innermost open parenthesis before a token follows the word ``name``."""
    depth = 0
    for i in range(place - 1, 0, -1):
        depth += {"RPAR": 1, "LPAR": -1}.get(tokens[i].type, 0)
        if depth < 0:
            return tokens[i - 1].value.upper() == name
    return False


def _habit(text: str, tokens: Sequence[Token], place: int, expected: set[str]) -> str | None:
    """Return a hint if the unexpected token matches a common mistake."""
    token = tokens[place]
    before = tokens[place - 1] if place else None
    kind, word = token.type, token.value.upper()
    adjacent = before is not None and before.end_pos == token.start_pos
    if _SQL_COMMENT.search(text, text.rfind("\n", 0, token.start_pos) + 1, token.start_pos + 1):
        return "A comment begins with //."
    if hint := _unsupported(tokens, place):
        return hint
    if kind == "BANG" and text.startswith("!=", token.start_pos):
        return "Write <> for not equal."
    if kind == "EQ" and adjacent and before is not None and before.type == "EQ":
        return "Write = for equal, once."
    if kind == "EQ" and text.startswith("=>", token.start_pos):
        return "An arrow is written --> or -[...]->."
    if kind == "STRING" and adjacent and before is not None and before.type == "STRING":
        return "A quote inside a string is written \\' or stands between quotes of the other kind."
    if before is not None and before.type == "ON" and expected == {"COLON"} and tokens[0].type == "CREATE":
        return "Write CREATE INDEX FOR (n:Person) ON (n.name)."
    if kind == "AMP" and text.startswith("&&", token.start_pos):
        return "Write AND."
    if kind == "NOT" and "IN" in expected and before is not None and before.type != "IS":
        return "NOT stands before the whole condition: NOT n.city IN [...]."
    if kind == "BANG":
        return "Write NOT."
    if kind == "EQ" and "COLON" in expected and "IDENT" not in expected:
        return "In a map a colon stands between key and value: {name: 'Ada'}."
    if kind == "GT" and before is not None and before.type in ("MINUS", "RSQB"):
        return "An arrow is written --> or -[...]->."
    if kind == "COMMA" and before is not None and _parenthesised_list(tokens, place):
        return "A list stands in square brackets: [1, 2]."
    if before is not None and before.type in ("THEN", "ELSE") and "MATCH" in expected:
        return "A branch of WHEN is a query, as in THEN RETURN 1 AS x. CASE ... END chooses between values."
    if kind == "WHEN" and "NEXT" in expected:
        return "WHEN begins a query. After other clauses, write CALL (*) { WHEN ... THEN ... ELSE ... }."
    if kind == "AS" and _is_in_call(tokens, place, "CAST"):
        return "Conversions are functions: toString(x), toInteger(x), toFloat(x), toBoolean(x), date(x)."
    if word in ("IS",) or (before is not None and before.type == "IS"):
        return "After IS come NULL, NOT NULL, :: with a type, or LABELED with a label."
    if word == "SEARCH":
        return _SEARCH_FORM
    if kind in ("IDENT", "FNAME"):
        if hint := did_you_mean_keyword(token.value, expected, _WORDS) or _FOREIGN.get(word):
            return hint
        # After WHERE or AND, the word has passed for a variable.
        return _SEARCH_FORM if before is not None and before.value.upper() == "SEARCH" else None
    # An upper-case word was probably meant as a keyword, with something missing before it.
    if kind in RESERVED and "IDENT" in expected and kind != "NULL" and token.value != word:
        if closest(word, expected) is None:
            return f"{word} is a reserved word: as a name it stands between backticks, `{token.value}`."
    return None


def _parenthesised_list(tokens: Sequence[Token], place: int) -> bool:
    """Return whether the comma at ``place`` is inside ``IN (...)``."""
    depth = 0
    for i in range(place - 1, 0, -1):
        kind = tokens[i].type
        if kind == "RPAR":
            depth += 1
        elif kind in ("LPAR", "LPAT"):
            if depth == 0:
                return tokens[i - 1].type == "IN"
            depth -= 1
    return False
