"""Remove from a note what is not its text: comments, queries, embeds, placeholders, ids and editors' bookkeeping.

Every line keeps its number, so that an item can be matched with the paragraph that earlier releases made of it.
"""

from __future__ import annotations

import re
from typing import Final

REMOVED: Final = "\x01"
"""Stands on each line from which something was removed. Unlike a blank line, such a line ends no paragraph."""
CODE: Final = "\x02"
"""Starts each line of a code block after the first."""
PLACEHOLDER: Final = r"<%(?:(?!<%).)*?%>|\{\{ ?(?i:date|time|title|value|yesterday|tomorrow)\b[^{}\n]*\}\}"
FRONT_MATTER: Final = re.compile(r"\s*---[ \t]*\n(.*?)^(?:---|\.\.\.)[ \t]*$", re.DOTALL | re.MULTILINE)
NOTION_ID: Final = re.compile(r"(?: |%20)[0-9a-f]{32}(?![0-9a-z])")

_QUERIES: Final = re.compile(r"dataview\w*|datacore\w*|query|tasks|base|button|meta-bind.*|compressed-json|toc")
_BOOKKEEPING: Final = (
    "id|collapsed|heading|icon|public|filters|background[-_]color|(?:created|updated|last.modified)[-_]at|ls-type"
    r"|(?:card|query|hl|logseq|excalidraw)[-_.][\w.-]+|exclude-from-graph-view|todo|doing|done|now|later|file-path"
)
_TARGET: Final = r"\((?:[^()\n]|\([^()\n]*\))*+\)"
_MARKUP: Final = re.compile(
    # Where markup can begin. Testing that first spares most characters all the alternatives.
    r"(?>^|(?=[`%<{:#!\[^]| \()|(?<=- ))(?:"
    r"(?P<lead>^[ \t>]*+(?:(?:[-*+]|\d{1,3}[.)]) +)?)"
    r"(?P<code>(?P<fence>`{3,}+|~{3,}+)(?P<language>[^`\n]*)$.*?(?:(?<![`~])(?P=fence)[`~]*+[ \t]*+$|\Z)"
    r"|(?i:#\+BEGIN_(?P<block>SRC|EXAMPLE|QUERY|COMMENT)\b.*?(?:#\+END_(?P=block)|\Z)))"
    r"|`\$?= [^`\n]*`|(?P<kept>``[^\n]{1,500}?``|`[^`\n]+`)"
    r"|^%%.*?(?:%%|\Z)|(?<!\S)%%.*?%%|%%[^\n]*?%%|<!--(?:(?!<!--).)*?-->"
    rf"|{PLACEHOLDER}|:LOGBOOK:(?:(?!:LOGBOOK:).)*?:END:|(?i:#\+(?:BEGIN|END)_\w+)"
    r"|\{\{(?:embed|query|renderer|function|cards|namespace|video|youtube|vimeo|bilibili|tweet|twitter)\b"
    r"(?:[^{}\n]|\{[^{}\n]*\})*+\}\}|\{\{cloze (?P<cloze>[^{}\n]*)\}\}"
    rf"|!\[\[[^\[\]\n]*\]\]|\[!\[[^\[\]\n]*\]{_TARGET}\]{_TARGET}|!\[[^\[\]\n]*\]{_TARGET}(?:\{{:[^{{}}\n]*\}})?"
    r"|</?(?:aside|img|iframe|video|audio|details|summary)\b[^<>]*>|(?<!\S)\^[A-Za-z0-9-]{4,}$"
    rf"|(?:^[ \t]*+|(?<=- ))(?:{_BOOKKEEPING})::[^\n]*"
    rf"|(?:\[(?P<label>[^\[\]\n]*)\]| )(?=\((?:[^()\s]|\([^()\s]*\)){{0,2000}}?"
    rf"(?:%20|notion\.(?:so|com)/[\w/%-]{{0,200}}?)[0-9a-f]{{32}})(?P<target>{_TARGET}))",
    re.DOTALL | re.MULTILINE,
)


def without_markup(text: str) -> str:
    """Return a note's text with the marks ``REMOVED`` and ``CODE``. Notion's links become wiki links.

    >>> without_markup("Tea %%or not%%`%%`").replace(REMOVED, "")
    'Tea `%%`'
    """
    return _MARKUP.sub(_replacement, text.replace(REMOVED, "").replace(CODE, ""))


def with_code_marked(text: str) -> str:
    """Return Markdown with only the mark ``CODE``, for documents in which the rest is not markup."""
    return _MARKUP.sub(lambda found: found[0].replace("\n", f"\n{CODE}") if found["code"] else found[0], text)


def _replacement(found: re.Match[str]) -> str:
    is_text = (found["block"] or "").upper() not in ("QUERY", "COMMENT")
    if found["code"] and is_text and not _QUERIES.fullmatch((found["language"] or "").strip().lower()):
        return found[0].replace("\n", f"\n{CODE}")
    if label := found["label"]:
        return f"[[{label}]]" if re.search(r"\.(?:md|html)\b", found["target"]) else label
    removed = (found["lead"] or "") + REMOVED + f"\n{REMOVED}" * found[0].count("\n")
    return found["kept"] or found["cloze"] or removed
