"""Recognise contextual keywords in schema commands, SEARCH, LOAD CSV, IN TRANSACTIONS and GQL clauses.

Elsewhere these words are identifiers, so ``MATCH (index:Filter {count: 1})`` is valid. Each function inspects the token
sequence and retags the words in keyword position. Known syntax that has no tree node yet is rejected here with an error
that names the feature.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Final

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import MemQLSyntaxError, UnsupportedFeature
from memoradb.core.spans import Span

if TYPE_CHECKING:
    from .retag import Retagger

_SCHEMA: Final = frozenset(
    "INDEX CONSTRAINT IF EXISTS EACH OPTIONS REQUIRE ASSERT UNIQUE KEY FOR "
    "NODE RELATIONSHIP INDEXES CONSTRAINTS PROCEDURES FUNCTIONS PROCEDURE FUNCTION".split()
)
_INDEX_KINDS: Final = frozenset("RANGE TEXT POINT FULLTEXT VECTOR LOOKUP".split())
"""Words that are keywords only directly after CREATE; POINT and VECTOR are also type names."""
_CREATED: Final = _INDEX_KINDS | {"INDEX", "CONSTRAINT"}
_PLURALS: Final = {word: f"{word}S" for word in ("PROCEDURE", "FUNCTION", "CONSTRAINT", "SETTING")} | {
    "INDEX": "INDEXES"
}
_PATH_MODES: Final = frozenset("WALK TRAIL ACYCLIC SIMPLE".split())
_PREFIX_TAGS: Final = {"PATH": None, "PATHS": None, "GROUP": "GROUPS", "GROUPS": "GROUPS"} | {m: m for m in _PATH_MODES}
_NOT_A_NAME_AFTER: Final = frozenset(("DOT", "AS", "COLON", "COMMA", "DOLLAR", "AMP", "BANG", "BAR", "YIELD"))
_ENDS_OPERAND: Final = frozenset(
    "IDENT INT FLOAT STRING PARAM RPAR RSQB RBRACE NULL TRUE FALSE END TYPE ISNULL ISNOTNULL ISNORMALIZED "
    "STAR ASC DESC NULLSFIRST NULLSLAST".split()
)
_ENDS_SEARCH_OPERAND: Final = (_ENDS_OPERAND - {"STAR"}) | {"PLAIN", "SYNTAX", "EXACT"}
_OPERANDS: Final = frozenset("IDENT INT FLOAT STRING PARAM".split())
_BEFORE_PATH: Final = frozenset("MATCH CREATE INSERT MERGE COMMA EQ RELATIONSHIPS ELEMENTS LBRACE".split())
_BEGIN: Final = frozenset("SHOW DROP LET FILTER FOR FINISH INSERT LOAD USE EXPLAIN PROFILE".split())
_AFTER_RETRY: Final = frozenset(("OF", "REPORT", "DISJOINT"))
_CLAUSES: Final = frozenset("MATCH OPTIONAL WITH UNWIND RETURN CREATE MERGE CALL DELETE DETACH SET REMOVE".split())


def tag_prefix(row: Retagger) -> None:
    """Drop a ``CYPHER 25 runtime=slotted`` prefix and tag a leading EXPLAIN or PROFILE [VERBOSE]."""
    i = _drop_options(row, 0)
    if row.word(i) in ("EXPLAIN", "PROFILE") and row.type(i) == "IDENT":
        row.types[i] = row.word(i)
        if row.word(i + 1) == "VERBOSE" and row.type(i + 1) == "IDENT":
            row.types[i + 1] = "VERBOSE"
            i += 1
        _drop_options(row, i + 1)


def _drop_options(row: Retagger, start: int) -> int:
    """Drop CYPHER with its version and options, if it is at ``start``; return the index after them."""
    i = start
    while row.word(i) == "CYPHER":
        i += 1 + (row.type(i + 1) in ("INT", "FLOAT"))
        while row.type(i) == "IDENT" and row.type(i + 1) == "EQ" and row.word(i + 2):
            check_cancelled()
            i += 3
    row.types[start:i] = [None] * (i - start)
    return i


def tag_as_of(row: Retagger) -> None:
    """Tag a leading ``AS OF datetime('...')`` or ``AS OF TRANSACTION 7``, and find where the statement body starts."""
    start = row.start()
    if row.type(start) != "AS" or row.word(start + 1) != "OF":
        return
    row.types[start], row.types[start + 1] = "ASOF", None
    row.join(start, start + 1)
    first = start + 2
    if row.word(first) == "TRANSACTION" and row.type(first + 1) not in ("LPAR", "DOT"):
        row.types[first] = "TRANSACTION"
        first += 1
    # The body starts at the first clause keyword outside brackets that follows a complete operand.
    for i in checked(range(first + 1, len(row.types))):
        if row.parent[i] < 0 and row.type(i - 1) != "STAR" and _behind_operand(row, i) and _may_begin(row, i):
            if row.word(i) in ("EXPLAIN", "PROFILE"):
                token = row.tokens[i]
                raise MemQLSyntaxError(
                    f"{row.word(i)} comes before AS OF.",
                    span=Span(token.start_pos, token.end_pos),
                    hint=f"Write {row.word(i)} AS OF ...",
                )
            row.begin(i)
            return
    row.begin(len(row.types))


def _may_begin(row: Retagger, i: int) -> bool:
    if row.type(i) in _CLAUSES or row.type(i) == "FOREACH" or (row.type(i) == "WHEN" and i in row.branch_words):
        return True
    return row.type(i) == "IDENT" and row.word(i) in _BEGIN


def find_branch_words(row: Retagger) -> set[int]:
    """Return the indexes of each WHEN, THEN and ELSE that belongs to a conditional query, and not to a CASE."""
    found, open_cases = set[int](), Counter[int]()
    for i, kind in enumerate(checked(row.types)) if "WHEN" in row.types else ():
        if kind in ("CASE", "END"):
            open_cases[row.parent[i]] += 1 if kind == "CASE" else -1
        elif kind in ("WHEN", "THEN", "ELSE") and open_cases[row.parent[i]] <= 0:
            found.add(i)
    return found


# --- schema commands


def tag_schema(row: Retagger) -> None:
    """Tag the keywords of SHOW, and of CREATE and DROP for indexes and constraints."""
    types = row.types
    start = row.start()
    first, second = row.word(start), row.word(start + 1)
    if first in ("SHOW", "TERMINATE") and second in ("TRANSACTION", "TRANSACTIONS"):
        types[start], types[start + 1] = first, "TRANSACTIONS"
        return
    if first == "SHOW":
        _tag_show(row, start)
        return
    if first == "DROP" and second in ("INDEX", "CONSTRAINT"):
        types[start] = "DROP"
    elif not (first == "CREATE" and second in _CREATED and row.type(start + 1) == "IDENT"):
        return
    for i in checked(range(start + 1, len(types))):
        word = row.word(i)
        known = word in _SCHEMA or (i == start + 1 and word in _INDEX_KINDS)
        if types[i] == "IDENT" and row.type(i - 1) == "COLON" and row.type(i - 2) == "ON":
            types[i] = "LABEL"  # in ON :Label(key), which is no function call
        elif word and row.parent[i] > 0 and types[row.parent[i] - 1] == "LABEL":
            types[i] = "IDENT"
        elif types[i] == "IDENT" and known and row.parent[i] < 0 and "DOT" not in (row.type(i - 1), row.type(i + 1)):
            # Any of these words except FOR and IF can be the name of an index.
            named = row.word(i - 1) in ("INDEX", "CONSTRAINT") and word not in ("FOR", "IF")
            types[i] = "IDENT" if named else word
        elif types[i] == "BAR":
            types[i] = "LOR"
        elif types[i] == "ISTYPED":
            # In REQUIRE n.k IS :: T, the grammar expects IS and :: as separate tokens.
            types[i], types[i + 1] = "IS", "DCOLON"
        elif types[i] == "ISNOTNULL":
            types[i], types[i + 1], types[i + 2] = "IS", "NOT", "NULL"


def _tag_show(row: Retagger, start: int) -> None:
    """Tag ``SHOW [kind] what``. A kind may have several words, as in ``NODE PROPERTY EXISTENCE``."""
    types = row.types
    types[start] = "SHOW"
    for i in range(start + 1, min(start + 5, len(types))):
        if (word := _PLURALS.get(row.word(i), row.word(i))) in _PLURALS.values():
            types[i] = word
            if i > start + 1:
                types[start + 1 : i] = ["IDENT"] + [None] * (i - start - 2)
                row.join(start + 1, i - 1)
            if row.word(i + 1) == "EXECUTABLE":  # a hint: rights are checked when a procedure is called
                end = i + 2 + (0 if row.type(i + 2) != "BY" else 3 if row.word(i + 4) == "USER" else 2)
                types[i + 1 : end] = [None] * len(types[i + 1 : end])
            return


# --- clauses and patterns


def tag_clauses(row: Retagger) -> None:
    """Tag SEARCH, LOAD CSV, IN TRANSACTIONS, LET, FILTER, FOR, FINISH, INSERT, OFFSET, path selectors and modes."""
    types = row.types
    for i, kind in enumerate(checked(types)):
        if kind != "IDENT" or row.type(i - 1) == "DOT":
            continue
        word = row.word(i)
        tag = _TAGS.get(word)
        if tag is not None:
            tag(row, i, word)


def _search(row: Retagger, i: int, _: str) -> None:
    """Tag the keywords in ``SEARCH n IN (VECTOR INDEX i FOR ...) SCORE AS s``."""
    if not (
        row.type(i + 2) == "IN"
        and row.type(i + 3) == "LPAR"
        and row.word(i + 4) in ("VECTOR", "FULLTEXT")
        and row.word(i + 5) == "INDEX"
    ):
        return
    types = row.types
    types[i] = "SEARCH"
    end = row.match[i + 3]
    for j in checked(range(i + 4, end if end > 0 else len(types))):
        if types[j] != "IDENT" or row.parent[j] != i + 3:
            continue
        word, before = row.word(j), row.before(j)
        is_any_label = before == "PERCENT" and row.type(j - 2) in ("COLON", "BANG", "AMP", "BAR")
        follows_operand = before in _ENDS_SEARCH_OPERAND or is_any_label
        if word in ("VECTOR", "FULLTEXT") and row.word(j + 1) == "INDEX":
            types[j], types[j + 1] = word, "INDEX"
        elif (
            (word == "FOR" and row.type(j - 2) == "INDEX")
            or (word in ("PLAIN", "SYNTAX", "EXACT", "EFFORT", "WEIGHT", "FUSE") and follows_operand)
            or (word in ("RANK", "RELATIVE", "SCORE") and before in ("BY", "RELATIVE"))
        ):
            types[j] = word
    while end > 0 and row.word(end + 1) in ("SCORE", "PARTS", "PASSAGE") and row.type(end + 2) == "AS":
        types[end + 1] = row.word(end + 1)
        end += 4


def _load(row: Retagger, i: int, _: str) -> None:
    """Tag the keywords in ``LOAD CSV WITH HEADERS FROM url AS row FIELDTERMINATOR ';'``."""
    if row.word(i + 1) != "CSV":
        return
    types = row.types
    types[i], types[i + 1] = "LOAD", "CSV"
    j = i + 2
    if row.type(j) == "WITH" and row.word(j + 1) == "HEADERS":
        types[j + 1] = "HEADERS"
        j += 2
    if row.word(j) == "FROM":
        types[j] = "FROM"
    # FIELDTERMINATOR follows ``AS variable``; find that AS at the clause's own bracket depth.
    while j < len(types) and types[j] != "AS" and row.parent[j] == row.parent[i]:
        if row.word(j) == "LOAD" and row.word(j + 1) == "CSV":
            return
        check_cancelled()
        j = max(j, row.match[j]) + 1
    if row.word(j + 2) == "FIELDTERMINATOR" and row.type(j + 3) == "STRING":
        types[j + 2] = "FIELDTERMINATOR"


def _transactions(row: Retagger, i: int, _: str) -> None:
    """Tag the keywords in ``} IN 4 CONCURRENT TRANSACTIONS OF 10 ROWS ON ERROR CONTINUE REPORT STATUS AS s``."""
    if not any(row.type(j) == "IN" and row.type(j - 1) == "RBRACE" for j in range(max(0, i - 4), i)):
        return
    types = row.types
    types[i] = "TRANSACTIONS"
    if row.word(i - 1) == "CONCURRENT":
        types[i - 1] = "CONCURRENT"
    for j in checked(range(i + 1, len(types))):
        word = row.word(j)
        if types[j] in _CLAUSES or types[j] == "RBRACE" or (word == "LOAD" and row.word(j + 1) == "CSV"):
            return
        if types[j] != "IDENT" or types[j - 1] in ("AS", "DOT"):
            continue
        if word == "RETRY" and types[j - 1] == "ERROR":
            _retry(row, j)
        elif word == "DISJOINT" and row.type(j + 1) == "BY":  # it schedules batches, which run one at a time here
            last = row.match[j + 2] if row.type(j + 2) == "LPAR" else j + 2
            if last > j + 2 or row.word(last) in ("AUTO", "NONE"):
                types[j : last + 1] = [None] * (last + 1 - j)
        elif word in ("OF", "ROWS", "ROW", "ERROR", "CONTINUE", "BREAK", "FAIL"):
            types[j] = "ROWS" if word == "ROW" else word
        elif word == "REPORT" and row.word(j + 1) == "STATUS":
            types[j], types[j + 1] = "REPORT", "STATUS"


def _retry(row: Retagger, i: int) -> None:
    """Reduce ``RETRY [[FOR] n SECONDS] [THEN x]`` to ``x``, or FAIL. A batch that conflicts runs again anyway."""
    last = j = i
    while row.type(j + 1) not in (None, "THEN", "RBRACE", *_CLAUSES) and row.word(j + 1) not in _AFTER_RETRY:
        j = max(j + 1, row.match[j + 1])
        if row.word(j) in ("SEC", "SECOND", "SECONDS") and _behind_operand(row, j):
            last = j
            break
    has_then = row.type(last + 1) == "THEN" and row.word(last + 2) in ("CONTINUE", "BREAK", "FAIL")
    last += 2 * has_then
    row.types[i : last + 1] = [row.word(last) if has_then else "FAIL", *[None] * (last - i)]


def _begins_clause(row: Retagger, i: int) -> bool:
    """Return whether a clause can start at ``i``: at the beginning, or after ``{``, UNION, THEN or an operand."""
    if i - 1 in row.branch_words and row.type(i - 1) != "WHEN":
        return True
    return i == row.start() or row.before(i) in ("LBRACE", "UNION", "ALL", "NEXT") or _behind_operand(row, i)


def _behind_operand(row: Retagger, i: int) -> bool:
    """Return whether an operand ends just before ``i``. ``%`` counts if it is a label wildcard, not a modulo."""
    before = row.before(i)
    wildcard = before == "PERCENT" and row.type(i - 2) in ("COLON", "BANG", "AMP", "BAR", "ISLABELED")
    return wildcard or before in _ENDS_OPERAND


def _let(row: Retagger, i: int, word: str) -> None:
    if row.type(i + 1) == "IDENT" and row.type(i + 2) == "EQ" and row.type(i - 1) not in _NOT_A_NAME_AFTER:
        row.types[i] = word


def _filter(row: Retagger, i: int, word: str) -> None:
    if _begins_clause(row, i) and not _is_key(row, i) and row.type(i + 1) not in ("COMMA", "RPAR", "SEMI", None):
        row.types[i] = word


def _for(row: Retagger, i: int, word: str) -> None:
    if row.type(i + 1) == "IDENT" and row.type(i + 2) == "IN" and _begins_clause(row, i):
        row.types[i] = word


def _finish(row: Retagger, i: int, word: str) -> None:
    is_last = row.type(i + 1) in (None, "SEMI", "RBRACE", "UNION") or row.word(i + 1) == "NEXT"
    is_last |= i + 1 in row.branch_words and row.type(i + 1) != "THEN"
    may_be_key = row.type(i - 1) == "LBRACE" and not (i - 2 in row.branch_words and row.type(i - 2) != "WHEN")
    if _begins_clause(row, i) and not may_be_key and is_last:
        row.types[i] = word


def _insert(row: Retagger, i: int, word: str) -> None:
    if _begins_clause(row, i) and (row.type(i + 1) == "LPAR" or row.type(i + 2) == "EQ"):
        row.types[i] = word


def _offset(row: Retagger, i: int, word: str) -> None:
    if row.before(i) in _ENDS_OPERAND and row.type(i + 1) in ("INT", "PARAM", "IDENT", "LPAR"):
        row.types[i] = word


def _next(row: Retagger, i: int, word: str) -> None:
    follows = row.before(i) == "FINISH" or _behind_operand(row, i)
    begins = _may_begin(row, i + 1) or (row.type(i + 1) == "LBRACE" and _may_begin(row, i + 2))
    if follows and begins and (row.before(i) != "STAR" or row.type(i - 2) in ("RETURN", "DISTINCT")):
        row.types[i] = word


def _group(row: Retagger, i: int, word: str) -> None:
    if row.type(i + 1) == "BY" and _behind_operand(row, i):
        row.types[i] = word
        if row.word(i + 2) == "ALL" and row.type(i + 3) not in ("LPAR", "DOT", "COMMA"):
            row.types[i + 2] = "ALL"


def _nulls(row: Retagger, i: int, word: str) -> None:
    if row.word(i + 1) in ("FIRST", "LAST") and _behind_operand(row, i):
        row.types[i], row.types[i + 1] = word + row.word(i + 1), None
        row.join(i, i + 1)


def _nodetach(row: Retagger, i: int, _: str) -> None:
    if row.type(i + 1) == "DELETE" and (_begins_clause(row, i) or row.before(i) == "BAR") and row.before(i) != "STAR":
        row.types[i] = None


def _all(row: Retagger, i: int, word: str) -> None:
    """Drop the ALL of ``count(ALL x)`` and ``RETURN ALL x``, which is the default."""
    is_first = row.type(i - 1) in ("RETURN", "WITH") or (row.type(i - 1) == "LPAR" and row.type(i - 2) == "IDENT")
    if is_first and row.type(i + 1) in _OPERANDS and row.word(i + 1) not in _TAGS:
        row.types[i] = None
    else:
        _path_prefix(row, i, word)


def _trim(row: Retagger, i: int, _: str) -> None:
    """Tag the keywords in ``trim(BOTH 'x' FROM text)``."""
    for j in checked(range(i + 2, row.match[i + 1] - 1 if row.type(i + 1) == "LPAR" else 0)):
        if row.word(j) == "FROM" and row.parent[j] == i + 1 and row.type(j) == "IDENT":
            if row.type(j + 1) in _OPERANDS if j == i + 2 else _behind_operand(row, j):
                row.types[j] = "FROM"
                if row.word(i + 2) in ("BOTH", "LEADING", "TRAILING"):
                    row.types[i + 2] = "SIDE"
                return


def _is_key(row: Retagger, i: int) -> bool:
    return row.type(i - 1) == "LBRACE" and row.type(i + 1) in ("COLON", "COMMA", "RBRACE")


def _path_prefix(row: Retagger, i: int, word: str) -> None:
    """Tag the selector and the mode before a path pattern, as in ``SHORTEST 2 ACYCLIC PATH GROUPS``."""
    before = row.type(i - 1)
    if before not in _BEFORE_PATH:
        return
    tags: list[str | None] = [word]
    if word in ("ANY", "ALL") and row.word(i + 1) == "SHORTEST":
        tags.append("SHORTEST")
    elif word not in _PATH_MODES and row.type(i + 1) in ("INT", "PARAM"):
        tags.append(row.type(i + 1))
    while len(tags) < 6 and (following := row.word(i + len(tags))) in _PREFIX_TAGS:
        tags.append(_PREFIX_TAGS[following])
    j = i + len(tags)
    if row.type(j) != "LPAR":
        return
    # In an expression, `any(x)` is a function call unless a relationship follows.
    clause = row.type(i - 3) if before == "EQ" else before
    if len(tags) > 1 or clause in ("MATCH", "RELATIONSHIPS", "ELEMENTS") or _opens_path(row, j, word):
        if tags[-1] == "GROUPS":  # GQL writes the mode before GROUPS, the grammar after it
            tags.sort(key=lambda tag: tag in _PATH_MODES)
        row.types[i:j] = tags


def _opens_path(row: Retagger, i: int, word: str) -> bool:
    """Return whether the parenthesis at ``i``, after ``word``, begins a path and not the arguments of a function."""
    if row.type(i + 1) == "IDENT" and row.type(i + 2) == "EQ":
        return row.type(i + 3) == "LPAR" and _opens_path(row, i + 3, word)
    if row.type(i + 1) == "LPAR":
        return _opens_path(row, i + 1, word)
    return row.opens_pattern(i) or (row.node_like(i) and (word == "SHORTEST" or row.type(row.match[i] + 1) == "LPAR"))


def _match_mode(row: Retagger, i: int, word: str) -> None:
    if row.type(i - 1) != "MATCH":
        return
    following = row.word(i + 1)
    if word == "DIFFERENT" and following in ("RELATIONSHIP", "RELATIONSHIPS"):
        row.types[i], row.types[i + 1] = word, "RELATIONSHIPS"
    elif word == "REPEATABLE" and following in ("ELEMENT", "ELEMENTS"):
        row.types[i], row.types[i + 1] = word, "ELEMENTS"


def _using(row: Retagger, i: int, _: str) -> None:
    """Drop a planner hint: ``USING [kind] INDEX [SEEK] n:L(k)``, ``USING SCAN n:L`` or ``USING JOIN ON a, b``."""
    if row.word(i + 1) == "PERIODIC":
        _refuse(row, i, "USING PERIODIC COMMIT", "CALL { ... } IN TRANSACTIONS took its place in Cypher.")
    j = i + 1 + (row.word(i + 1) in ("RANGE", "TEXT", "POINT", "BTREE"))
    kind = row.word(j)
    if kind not in ("INDEX", "SCAN", "JOIN") or row.type(i - 1) not in ("RPAR", None):
        return
    if kind == "JOIN":
        valid = row.type(j + 1) == "ON"
        j += 2
        while row.type(j + 1) == "COMMA":
            j += 2
        valid = valid and (row.type(j) == "IDENT" or bool(row.word(j)))
    else:
        j += row.word(j + 1) == "SEEK"
        j += 2 + (row.type(j + 1) != "COLON")  # Memgraph omits the variable
        valid = row.type(j - 1) == "COLON" and row.type(j) == "IDENT"
        if kind == "INDEX" and row.type(j + 1) == "LPAR":
            j = row.match[j + 1]
    if not valid:
        raise MemQLSyntaxError(
            "This planner hint is incomplete.",
            span=Span(row.tokens[i].start_pos, row.tokens[i + 1].end_pos),
            hint="Write USING INDEX n:Label(key), USING SCAN n:Label or USING JOIN ON n, or leave it out.",
        )
    row.types[i : j + 1] = [None] * (j + 1 - i)


# --- recognised but unsupported syntax


def _refuse(row: Retagger, i: int, what: str, hint: str | None = None) -> None:
    token = row.tokens[i]
    raise UnsupportedFeature(f"{what} is not supported yet.", span=Span(token.start_pos, token.end_pos), hint=hint)


def _use(row: Retagger, i: int, _: str) -> None:
    if i == row.start() and row.type(i + 1) == "IDENT":
        _refuse(row, i, "USE in this place", "USE comes first, and names one database.")


_TAGS: Final = {
    "SEARCH": _search,
    "LOAD": _load,
    "TRANSACTIONS": _transactions,
    "LET": _let,
    "FILTER": _filter,
    "FOR": _for,
    "FINISH": _finish,
    "INSERT": _insert,
    "OFFSET": _offset,
    "SHORTEST": _path_prefix,
    "ANY": _path_prefix,
    "ALL": _all,
    "WALK": _path_prefix,
    "TRAIL": _path_prefix,
    "ACYCLIC": _path_prefix,
    "SIMPLE": _path_prefix,
    "DIFFERENT": _match_mode,
    "REPEATABLE": _match_mode,
    "NEXT": _next,
    "GROUP": _group,
    "NULLS": _nulls,
    "USE": _use,
    "USING": _using,
    "NODETACH": _nodetach,
    "TRIM": _trim,
}

CONTEXTUAL: Final = frozenset(
    "EXPLAIN PROFILE VERBOSE CYPHER SHOW DROP INDEX CONSTRAINT IF FOR OPTIONS REQUIRE SCORE CSV HEADERS FROM "
    "ASSERT FIELDTERMINATOR TERMINATE PLAIN SYNTAX EXACT EFFORT WEIGHT FUSE RANK RELATIVE PARTS PASSAGE "
    "CONCURRENT TRANSACTION OF ROWS ROW ERROR CONTINUE BREAK FAIL REPORT STATUS TYPED LABELED GROUPS PATH PATHS "
    "NONE SINGLE REDUCE EXISTS COUNT COLLECT SHORTESTPATH ALLSHORTESTPATHS RELATIONSHIPS ELEMENTS "
    "VECTOR FULLTEXT RANGE TEXT POINT LOOKUP NORMALIZED ALLREDUCE BOTH LEADING TRAILING".split()
) | frozenset(_TAGS)
"""All contextual keywords. The printer quotes them with backticks when they are used as names."""
