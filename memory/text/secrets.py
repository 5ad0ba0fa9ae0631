"""Leave strings that look like credentials out of what is stored, and of what is offered unasked.

The patterns are heuristics, and take linear time. Commit hashes, UUIDs, names in code, and the hosts and paths of
addresses are kept.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection
from typing import Annotated, Any, Final, NamedTuple
from urllib.parse import quote, unquote

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.text.lazy_patterns import lazy_pattern

from ..memo import memoized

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
_REFERENCE: Final = lazy_pattern(r"""["']?(?:\$\{|\$[A-Z_]+\b|[<{\[]|\*\*\*)|[a-z_][\w.]*[(\[]""")


def _is_literal(value: str) -> bool:
    return not _REFERENCE.match(value)


def _is_no_word(value: str) -> bool:
    return _is_literal(value) and re.search(r"""["'\d@#$%^&+]""", value) is not None


def _is_no_switch(value: str) -> bool:
    return _is_literal(value) and value not in ("true", "false")


def _is_random(text: str) -> bool:
    """Test whether letters of both cases and digits alternate more often than in names and paths."""
    runs = [len(re.findall(kind, text)) for kind in ("[a-z]+", "[A-Z]+", "[0-9]+")]
    return all(runs) and sum(runs) > 0.45 * len(text)


def _is_opaque(text: str) -> bool:
    """Test whether a text has a part that no person chose. Unlike ``_is_random``, this holds for a single case too."""
    for part in re.findall(rf"[A-Za-z\d]{{{_PART_MIN},}}", text):
        if len(re.findall(r"\d[A-Za-z]", part)) > 1:
            return True
    return _has_random_part(text) or _UUID.search(text) is not None


def _has_random_part(path: str) -> bool:
    return any(len(part) >= _PART_MIN and _is_random(part) for part in path.split("/"))


def _is_key(text: str) -> bool:
    """Test whether a string is random by more than its UUIDs."""
    rest = _UUID.sub("", text)
    return _is_random(text) and (rest == text or _has_random_part(rest))


def _is_public(match: re.Match[str]) -> bool:
    """Test whether what a rule has found only says where something is, or is random only by its UUIDs."""
    value, before = match[1], match.string[max(0, match.start(1) - 1) : match.start(1)]
    if match.re.pattern == _RANDOM:
        from .addresses import is_in_location  # lazily, since opening a database loads this module

        last = match.start(1) + len(value.rstrip("=")) - 1  # the string may begin in a host, so its end decides
        return not _is_key(value) or is_in_location(match.string, last)
    if before == ":" and _PORT_AND_QUERY.match(value):
        return True
    if before == "/":
        return _SLUG.fullmatch(value) is not None
    # As in "Change your password: https://example.com/account".
    return before != "=" and value.startswith(("https://", "http://")) and not _is_opaque(value)


class _Rule(NamedTuple):
    """A pattern whose group is a secret if it passes a test."""

    hints: tuple[str, ...]
    """A text that matches has one of these in lower case. Without any, it matches within one long word."""
    pattern: str
    is_secret: Callable[[str], bool]


_RANDOM: Final = r"(?<![\w+/-])([\w+/-]{32,}={0,2})"
_UUID: Final = lazy_pattern(r"(?i)(?<![^/])[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}")
"""Not after a prefix, as some keys have it."""
_PART_MIN: Final = 12
_NAMED: Final = ("pass", "_pwd", "secret", "token", "api", "access", "private", "account")
_RULES: Final = (
    _Rule(("private key",), r"(?s)(-----BEGIN [A-Z ]{0,20}PRIVATE KEY.*?(?:-----END [A-Z ]{1,40}-----|\Z))", bool),
    _Rule((), _TOKENS, bool),
    _Rule(("://",), r"://[^\s:/@]*:([^\s/]+)@", _is_literal),
    _Rule(("bearer", "authorization"), r"(?i)(?:bearer|authorization: (?:basic|token)) +([\w.~+/=-]{16,})", bool),
    _Rule(("=",), rf"(?:PASSWORD|SECRET|TOKEN|_KEY|_PASS|--password)={_VALUE}", _is_literal),
    _Rule(
        ("password",), rf"(?im)password(?:: | is ){_VALUE}\.?\r?$", lambda value: _is_literal(value) and len(value) > 8
    ),
    _Rule(_NAMED, rf"{_NAME}{_IS}`?{_VALUE}", _is_no_word),
    _Rule(("password", "--"), rf"(?i)(?:password(?: to)?|--token|--api-key) `?{_VALUE}", _is_no_word),
)
"""Secrets that are known by their form or by the words before them. ``for_key`` uses these, so they must not change."""

_WEBHOOK: Final = r"""(?x)(?:
    \bhooks\.(?:slack\.com/(?:services|workflows|triggers|actions|commands)|zapier\.com/hooks/\w+)
    | \bdiscord(?:app)?\.com/api/(?:v\d+/)?webhooks/\d+ | \.office(?:365)?\.com/webhook\w{0,2}
    | \bhook\.(?:\w{1,9}\.)?(?:make|integromat)\.com | \bhc-ping\.com | \binfura\.io/(?:ws/)?v3
    | \bapi\.vercel\.com/v1/integrations/deploy
    | \bevents\.(?:eu\.)?pagerduty\.com/integration | \bmaker\.ifttt\.com/(?:use|trigger/[\w/-]{1,80}/with/key)
    )/([\w/@+=-]{6,})"""
_NO_WORD: Final = r"(?!(?-i:[A-Za-z][a-z_-]{2,40})(?![\w+-]))"
_REST: Final = rf"(?:\d{{1,20}}/)?((?=[\w+/-]{{16}}){_NO_WORD}[\w+-]*(?:/{_NO_WORD}[\w+-]*)*=*)"
"""The parts of a path up to the next word, since a key in Base64 has slashes. A number before them is an id."""
_AFTER_HOOK: Final = r"(?i)[/_-](?:web|incoming|incomingweb)?hooks?/"
_AFTER_WORD: Final = r"""(?xi)[/_-]
    (?:(?:api|access|auth)?(?:token|key)|secret|password|private|sig|signature|o?auth|reset|verify|confirm|activate
       |magic|login|signin|unsubscribe)s?
    (?:[_-][a-z]{1,12})?/"""
_PARAMETER: Final = r"(?i)(?:[?&#]|&amp;)"
_ARGUMENT: Final = r"""((?:(?!&[\w.;%-]{1,40}=|\]\()[^\s"'`<>|\u2e80-\uffff]){3,}(?<![,;.)\]]))"""
"""Ends with the next parameter or with the address, since a password may have a bare ``&``."""
_SECRET_NAME: Final = rf"[\w.-]{{0,40}}(?:{_NAME.removeprefix('(?i)')}|signature|credential)|pwd?|pass|passcode|sig"
_AMBIGUOUS_NAME: Final = r"(?:[\w.-]{1,40}[_-])?(?:key|code|auth|hmac|jwt)|appid|authkey|session_?id"
_AFTER_LOGIN: Final = r"(?i)[/_-](?:token|password|reset|verify|confirm|activate|magic|login|signin)/"
"""After these words, even a UUID or a hexadecimal number lets its holder in."""
_PORT_AND_QUERY: Final = lazy_pattern(r"\d{2,5}[?#][\w.-]{1,40}=")
_LOGIN_RULES: Final = (
    # The user may be a mail address, and the password may have a slash.
    _Rule(("://",), r"://[^\s:/?#\[]{0,200}:(?!\d{1,5}/)([^\s/]+|[^\s@,;]{1,200})@", _is_literal),
    _Rule(("@tcp(", "@unix("), r"(?<![^\s\"'=`])[\w.-]{1,64}:(\S{1,200}?)@(?:tcp|unix)\(", _is_literal),
    _Rule(("oracle", "sqlplus"), r"(?i)(?:jdbc:oracle:\w{1,9}:|sqlplus )\w{1,64}/([^\s@]{1,200})@", _is_literal),
    _Rule(("curl",), rf"""\bcurl\b.{{0,300}}? (?:-u|--user)[ =]["']?[^\s:]{{1,200}}:{_VALUE}""", _is_no_word),
    _Rule(("mysql", "mariadb"), rf"\b(?:mysql|mariadb).{{0,300}}? -p{_VALUE}", _is_no_word),
)
"""Passwords that stand beside the name of their user."""
_ADDRESS_RULES: Final = (
    *_LOGIN_RULES,
    _Rule(("hook", "hc-ping", "infura", "vercel", "pagerduty", "ifttt"), _WEBHOOK, bool),
    _Rule(("hook",), _AFTER_HOOK + _REST, _is_opaque),
    _Rule(("/bot",), r"/bot(\d{6,12}:[\w-]{30,})", bool),  # Telegram
    _Rule(("/private-",), r"/private-(\w{16,})", _is_opaque),  # a calendar's secret address
    _Rule(("/",), _AFTER_WORD + _REST, _is_key),
    _Rule(("/",), _AFTER_LOGIN + _REST, _is_opaque),
    _Rule(("/file/", "/api/", "/v"), r"/(?:file|api|v\d)/([\w+-]{32,}=*)", _is_key),
    _Rule(("@",), r"://([\w+=-]{20,})(?=@|:[^\s/@]{0,200}@)", _is_opaque),
    _Rule(("=",), f"{_PARAMETER}(?:{_SECRET_NAME})={_ARGUMENT}", _is_no_switch),
    _Rule(("=",), f"{_PARAMETER}(?:{_AMBIGUOUS_NAME})={_ARGUMENT}", _is_opaque),
)
"""The parts of an address that grant access by themselves. These go first, since they know where such a part ends."""
_NO_LOGIN: Final = r"""(?x:(?!
    (?:localhost (?::\d{2,5})? | [\w-]{1,63}(?:\.[\w-]{1,63}){1,9}) (?:[\]>"|?,;)]|'\W)
    | [\w-]{1,63}(?:\.[\w-]{1,63}){1,9} :\d{2,5} [>"|]  # a password may also begin with digits, so fewer signs count
    | [\w.-]{1,200} (?::\d{2,5})? \]\( | [^\s:/]{0,200}://
    ))"""
"""After ``://``: a host where the address ends, as in a Markdown link, in JSON or in CSV, or before another address."""
_FORMER_LOGINS: Final = tuple(rule for rule in (*_LOGIN_RULES, *_RULES) if rule.hints == ("://",))
"""Earlier releases lacked ``_NO_LOGIN``."""
_NAME_RULES: Final = tuple(
    rule._replace(pattern=rule.pattern.replace("://", f"://{_NO_LOGIN}", 1)) if rule in _FORMER_LOGINS else rule
    for rule in (*_ADDRESS_RULES, *_RULES)
)
"""All rules but that for random strings."""
_RANDOM_RULE: Final = _Rule((), _RANDOM, _is_random)

_SLUG: Final = lazy_pattern(r"(?:sk|xai|pplx)(?:-(?:[a-z]{1,20}|[a-z\d]{1,4}))+")
"""The name of an article that begins like a token, such as "xai-raises-6-billion"."""
_HINT: Final = lazy_pattern("pass|_pwd|secret|token|key|@|curl|mysql|maria")
_TOKEN_MIN: Final = 13
"""Every rule needs a ``_HINT`` or a word of this many characters. Testing that first is ten times faster."""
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


def without_marks(text: str) -> str:
    """Return a text for comparing its words. Two texts that each had a secret have nothing in common by that.

    >>> without_marks("The [secret] is a secret").split()
    ['The', 'is', 'a', 'secret']
    """
    return text.replace(MARK, " ")


def names_secret(key: str) -> bool:
    """Return whether the name of a property says that it holds a credential.

    >>> [names_secret(key) for key in ("passwordHash", "API_KEY", "pwd", "passengers", "key")]
    [True, True, True, False, False]
    """
    return bool(re.search(_NAME, key) or re.fullmatch(f"(?i)(?:{_SECRET_NAME})s?", key))


@memoized
def safe_to_quote(text: str) -> str:
    """Return a stored text without secrets. Not for inputs, whose secrets must not stay in a cache."""
    return _masked_text(text, [])


def for_key(text: str) -> str:
    """Mask a text as the first release did. Stored keys of messages derive from this, so it must not change.

    >>> for_key("https://example.com/d/aB3xK9aB3xK9aB3xK9aB3xK9aB3xK9/edit")
    'https://example.[secret]'
    """
    return _replaced(text, (*_RULES, _RANDOM_RULE), [], keeps_public=False)


def stored_forms(masked: str) -> list[str]:
    """Return a masked text, and what earlier releases made of its addresses. An erasure noted the length of either."""
    with_false_logins = _replaced(masked, _FORMER_LOGINS, [], keeps_public=True) if "@" in masked else masked
    return list(dict.fromkeys((masked, for_key(masked), with_false_logins)))


def _masked_text(text: str, found: list[str], is_name: bool = False) -> str:
    """Mask a text, and append its secrets to ``found``."""
    rules = _NAME_RULES if is_name else (*_NAME_RULES, _RANDOM_RULE)

    def masked_address(match: re.Match[str]) -> str:
        decoded = unquote(unquote(match[0]))  # a mail filter may have encoded a redirection once more
        kept = _replaced(decoded, rules, found, keeps_public=True)
        return match[0] if kept == decoded else quote(kept, safe="[]")

    if "%2" in text:
        from .addresses import ENCODED

        text = re.sub(ENCODED, masked_address, text, flags=re.ASCII)
    return _replaced(text, rules, found, keeps_public=True)


def _replaced(text: str, rules: tuple[_Rule, ...], found: list[str], keeps_public: bool) -> str:
    """Apply the rules in turn."""
    lower, long_words = text.lower(), " ".join([word for word in text.split() if len(word) >= _TOKEN_MIN])
    if not long_words and not _HINT.search(lower):
        return text
    for rule in rules:
        if any(map(lower.__contains__, rule.hints)) if rule.hints else re.search(rule.pattern, long_words, re.ASCII):
            check_cancelled()
            kept, start = list[str](), 0
            for match in re.finditer(rule.pattern, text, re.ASCII):
                if rule.is_secret(match[1]) and not (keeps_public and _is_public(match)):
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


def without_repeats(value: Any, secrets: Collection[str]) -> Any:
    """Mask secrets that only another input or message has revealed."""
    if isinstance(value, str):
        for secret in sorted(set(secrets), key=len, reverse=True):
            if len(secret) > 5 and secret.isdigit():  # a longer number is another one
                value = re.sub(rf"(?<!\d){secret}(?!\d)", MARK, value)
            elif len(secret) > 5 and not secret.isalpha():
                value = value.replace(secret, MARK)
    elif isinstance(value, list):
        return [without_repeats(one, secrets) for one in value]
    return {key: without_repeats(one, secrets) for key, one in value.items()} if isinstance(value, dict) else value
