"""Leave strings that look like credentials out of what is stored, and of what is offered unasked.

The patterns are heuristics, and take linear time. Commit hashes, UUIDs, paths, addresses of pictures and names in code
are kept.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection
from typing import Annotated, Any, Final

from memoradb.core.cancellation import check_cancelled
from memoradb.core.pieces import checked

MARK: Final = "[secret]"
Keep = Annotated[bool, "Store what looks like a key or password as it is. Models cannot."]
Masked = Annotated[int | None, "Number of secrets that were replaced by [secret], if any."]

_TOKENS: Final = r"""(?x)(?<![\w-])(
    (?:sk|xai|pplx)-(?=[\w-]*[A-Z\d])[\w-]{20,} | [sr]k_(?:live|test)_\w{10,}
    | (?:gh[pousr]|hf|npm|gsk|whsec)_[^\W_]{20,}
    | (?:github_pat_|glpat-|pypi-Ag|AIza|ya29\.)[\w-]{20,} | (?:xox[a-z]|xapp)-[\w-]{10,} | A[KS]IA[A-Z\d]{16}\b
    | (?:eyJ[\w-]{8,}|SG)\.[\w-]{8,}\.[\w-]+ | hooks\.slack\.com/services/[\w/]+ )"""
_NAME: Final = (
    r"(?i)(?:pass(?:wor[dt]|wd|phrase)|_pass|_pwd|secret|token|(?:api|access|secret|private|account)[ _-]?key)"
)
_IS: Final = r"""(?:["']? {0,9}[:=] *|(?: (?:for|of|to)(?: \S{1,40}){1,3})? ist?:? )"""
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


def _is_public(match: re.Match[str]) -> bool:
    """Test whether a random string is so only by UUIDs, or by the name of a media file in a web address."""
    rest = _UUID.sub("", match[1])
    before, after = match.string[max(0, match.start() - 300) : match.start()], match.end()
    if _MEDIA.match(match.string, after) and _ADDRESS.search(before):
        return not any(len(folder) >= _PART_MIN and _is_random(folder) for folder in rest.split("/")[:-1])
    return rest != match[1] and not any(len(part) >= _PART_MIN and _is_random(part) for part in rest.split("/"))


_RANDOM: Final = r"(?<![\w+/-])([\w+/-]{32,}={0,2})"
_UUID: Final = re.compile(r"(?i)(?<![^/])[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}")
"""Not after a prefix, as some keys have it."""
_ADDRESS: Final = re.compile(r"https?://[\w.,%~+/-]*\Z")
_MEDIA: Final = re.compile(r"(?i)[\w.,@%-]{0,80}\.(?:jpe?g|png|gif|webp|avif|svg|mp[34]|webm)(?![\w/])")
_PART_MIN: Final = 12
_NAMED: Final = ("pass", "_pwd", "secret", "token", "api", "access", "private", "account")
_RULES: Final[tuple[tuple[tuple[str, ...], str, Callable[[str], bool]], ...]] = (
    (("private key",), r"(?s)(-----BEGIN [A-Z ]{0,20}PRIVATE KEY.*?(?:-----END [A-Z ]{1,40}-----|\Z))", bool),
    ((), _TOKENS, bool),
    (("://",), r"://[^\s:/@]*:([^\s/]+)@", _is_literal),
    (("bearer", "authorization"), r"(?i)(?:bearer|authorization: (?:basic|token)) +([\w.~+/=-]{16,})", bool),
    (("=",), rf"(?:PASSWORD|SECRET|TOKEN|_KEY|_PASS|--password)={_VALUE}", _is_literal),
    (("password",), rf"(?im)password(?:: | is ){_VALUE}\.?\r?$", lambda value: _is_literal(value) and len(value) > 8),
    (_NAMED, rf"{_NAME}{_IS}`?{_VALUE}", _is_no_word),
    (("password", "--"), rf"(?i)(?:password(?: to)?|--token|--api-key) `?{_VALUE}", _is_no_word),
    ((), _RANDOM, _is_random),
)
"""Patterns whose group is a secret if it passes the test. Each needs one of its hints, or else a long word."""
_HINT: Final = re.compile("pass|_pwd|secret|token|key|@")
_TOKEN_MIN: Final = 13
"""Every rule needs a ``_HINT`` or a word of this many characters. Testing that first is ten times faster."""
_TEXTS: Final = frozenset(("content", "object", "episode", "task", "steps", "reason", "title"))
_NAMES: Final = frozenset(("subject", "predicate", "speaker", "about", "concepts", "metadata"))
"""The inputs that are masked. A name may be a program's random id, so it is a secret only by another rule."""
_ENTITY_NAMES: Final = ("name", "entityName", "from", "to")


def without_secrets(text: str, found: list[str] | None = None) -> tuple[str, int]:
    """Replace each likely secret with ``MARK``. Return the text and their number, and append them to ``found``.

    >>> without_secrets("The password is hunter2, and the token is expired.")
    ('The password is [secret], and the token is expired.', 1)
    """
    own: list[str] = []
    text = _masked_text(text, own)
    if found is not None:
        found += own
    return text, len(own)


def for_key(masked: str) -> str:
    """Also mask the random strings that are public. Stored keys of messages derive from this, so it must not change."""
    return re.sub(_RANDOM, lambda match: MARK if _is_random(match[1]) else match[1], masked, flags=re.ASCII)


def _masked_text(text: str, found: list[str], is_name: bool = False) -> str:
    """Mask a text, and append its secrets to ``found``."""
    lower, long_words = text.lower(), " ".join([word for word in text.split() if len(word) >= _TOKEN_MIN])
    if not long_words and not _HINT.search(lower):
        return text
    for hints, pattern, is_secret in _RULES:
        may_match = any(map(lower.__contains__, hints)) if hints else re.search(pattern, long_words, re.ASCII)
        if may_match and not (is_name and is_secret is _is_random):
            check_cancelled()
            kept, start = list[str](), 0
            for match in re.finditer(pattern, text, re.ASCII):
                if is_secret(match[1]) and not (is_secret is _is_random and _is_public(match)):
                    kept.append(text[start : match.start(1)])
                    found.append(match[1].strip("\"'"))
                    start = match.end(1)
            text = MARK.join([*kept, text[start:]])
    return text


def masked(value: Any, found: list[str], label: str = "", is_name: bool = False) -> Any:
    """Mask all texts within a value, and append the secrets to ``found``. A ``label`` or map key can reveal one."""
    if isinstance(value, str):
        if label and _masked_text(f"{label}: {value[:300]}", [], is_name) == f"{label}: {MARK}" and value != MARK:
            found.append(value)
            return MARK
        return _masked_text(value, found, is_name)
    if isinstance(value, list):
        return [masked(one, found, label, is_name) for one in value]
    return (
        {key: masked(one, found, key, is_name or key in _ENTITY_NAMES) for key, one in value.items()}
        if isinstance(value, dict)
        else value
    )


def mask_inputs(inputs: dict[str, Any]) -> list[int]:
    """Mask an operation's checked inputs in place. Return the number of secrets in each item, or in all if it has none.

    >>> inputs = {"content": "Ada logs in with hunter2", "predicate": "password", "object": "hunter2"}
    >>> mask_inputs(inputs), inputs["content"]
    ([1], 'Ada logs in with [secret]')
    """
    found: list[str] = []
    for name, value in inputs.items():
        if value and (name in _TEXTS or name in _NAMES):
            label = inputs.get("predicate") or "" if name == "object" else ""
            inputs[name] = masked(value, found, label, name in _NAMES)
    if found:
        inputs |= {name: without_repeats(inputs[name], found) for name in inputs.keys() & (_TEXTS | _NAMES)}
    parts = inputs.get("documents") or inputs.get("items") or ()
    counts = [sum(mask_inputs(part)) for part in checked(parts) if isinstance(part, dict)] or [0]
    counts[0] += len(set(found))
    return counts


def without_repeats(value: Any, secrets: Collection[str]) -> Any:
    """Mask secrets that only another input or message has revealed."""
    if isinstance(value, str):
        for secret in sorted(set(secrets), key=len, reverse=True):
            value = value.replace(secret, MARK) if len(secret) > 5 and not secret.isalpha() else value
    elif isinstance(value, list):
        return [without_repeats(one, secrets) for one in value]
    return {key: without_repeats(one, secrets) for key, one in value.items()} if isinstance(value, dict) else value
