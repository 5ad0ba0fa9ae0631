"""Leave strings that look like credentials out of text that is stored without review.

The patterns are heuristics, and take linear time. Commit hashes, UUIDs, paths and names in code are kept.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final

MARK: Final = "[secret]"

_TOKENS: Final = r"""(?x)(?<![\w-])(
    (?:sk|xai|pplx)-(?=[\w-]*[A-Z\d])[\w-]{20,} | [sr]k_(?:live|test)_\w{10,}
    | (?:gh[pousr]|hf|npm|gsk|whsec)_[^\W_]{20,}
    | (?:github_pat_|glpat-|pypi-Ag|AIza|ya29\.)[\w-]{20,} | (?:xox[a-z]|xapp)-[\w-]{10,} | A[KS]IA[A-Z\d]{16}\b
    | (?:eyJ[\w-]{8,}|SG)\.[\w-]{8,}\.[\w-]+ | hooks\.slack\.com/services/[\w/]+ )"""
_NAME: Final = (
    r"(?i)(?:pass(?:wor[dt]|wd|phrase)|_pass|_pwd|secret|token|(?:api|access|secret|private|account)[ _-]?key)"
)
_VALUE: Final = r"""("[^"\n]{4,200}"|'[^'\n]{4,200}'|[^\s"'`]{3,}[^\s"'`,;.)])"""
_REFERENCE: Final = re.compile(r"""["']?(?:\$\{|\$[A-Z_]+\b|[<{\[]|\*\*\*)|[a-z_][\w.]*[(\[]""")


def _is_literal(value: str) -> bool:
    return not _REFERENCE.match(value)


def _is_no_word(value: str) -> bool:
    return _is_literal(value) and re.search(r"""["'\d@#$%^&+]""", value) is not None


def _is_random(text: str) -> bool:
    """Test whether letters of both cases and digits alternate more often than in names and paths."""
    runs = [len(re.findall(kind, text)) for kind in ("[a-z]+", "[A-Z]+", "[0-9]+")]
    return all(runs) and sum(runs) > 0.45 * len(text)


_RULES: Final[tuple[tuple[str, Callable[[str], bool]], ...]] = (
    (r"(?s)(-----BEGIN [A-Z ]{0,20}PRIVATE KEY.*?(?:-----END [A-Z ]{1,40}-----|\Z))", bool),
    (_TOKENS, bool),
    (r"://[^\s:/@]*:([^\s/]+)@", _is_literal),
    (r"(?i)(?:bearer|authorization: (?:basic|token)) +([\w.~+/=-]{16,})", bool),
    (rf"(?:PASSWORD|SECRET|TOKEN|_KEY|_PASS|--password)={_VALUE}", _is_literal),
    (rf"(?im)password(?:: | is ){_VALUE}\.?\r?$", lambda value: _is_literal(value) and len(value) > 8),
    (rf"""{_NAME}(?:["']? {{0,9}}[:=] *|(?: (?:for|of|to)(?: \S{{1,40}}){{1,3}})? ist?:? )`?{_VALUE}""", _is_no_word),
    (rf"(?i)(?:password(?: to)?|--token|--api-key) `?{_VALUE}", _is_no_word),
    (r"(?<![\w+/-])([\w+/-]{32,}={0,2})", _is_random),
)
"""Patterns whose group is a secret if it passes the test."""
_HINT: Final = re.compile("pass|_pwd|secret|token|key|@")
_TOKEN_MIN: Final = 13
"""Every rule needs a ``_HINT`` or a word of this many characters. Testing that first is ten times faster."""


def without_secrets(text: str) -> tuple[str, int]:
    """Replace each likely secret with ``MARK``. Return the text and the number replaced.

    >>> without_secrets("The password is hunter2, and the token is expired.")
    ('The password is [secret], and the token is expired.', 1)
    """
    if not _HINT.search(text.lower()) and max(map(len, text.split()), default=0) < _TOKEN_MIN:
        return text, 0
    count = 0
    for pattern, is_secret in _RULES:
        kept, start = list[str](), 0
        for match in re.finditer(pattern, text, re.ASCII):
            if is_secret(match[1]):
                kept.append(text[start : match.start(1)])
                start = match.end(1)
        text, count = MARK.join([*kept, text[start:]]), count + len(kept)
    return text, count
