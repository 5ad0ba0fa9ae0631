"""Store the messages of a chat once each, whether a program passes the whole history, a window or only the news.

Messages have no ids, so they are recognised by their order. ``MessageLog`` nodes list a digest of each message that a
session was given. Memories could not serve for that, since they are corrected, rejected and erased.

Messages that repeat the last ones of the session, or three earlier ones in a row, count as known unless their times
differ. A single turn without a time is known only for an hour, since a program that passes just the news cannot tell
otherwise that its user has said the same again.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from difflib import SequenceMatcher
from hashlib import blake2b
from itertools import chain
from typing import Any, Final, NamedTuple

from memoradb.core.concurrency.pieces import checked
from memoradb.core.errors import ArgumentError
from memoradb.core.temporal.calendar import SECOND_NS
from memoradb.core.temporal.datetimes import DateTime

from ..call import Call
from ..graph.erased import Erased, in_log, source_of
from ..graph.projects import placed
from ..graph.retention import too_old
from ..graph.separating import log_id
from ..ids import time_of_id
from ..local_time import moment_of
from ..model.conversation import session_in
from ..outputs import Added
from ..schema import possible_values
from ..text.chat_messages import Said
from ..text.off_record import Line, is_off_record
from ..text.redacting import HIDDEN, Redaction, has_private, without_private
from ..text.secrets import for_key, stored_forms
from .items import store_items
from .keeping_out import hide_messages
from .off_record import screen
from .own_text import spoken_part

PAGE: Final = 64
"""Digests per ``MessageLog``. A call rewrites only the last page."""
RUN_MIN: Final = 3
"""The fewest messages in a row that nobody repeats by chance."""
LONG: Final = 24
"""The fewest characters of a user's message that is more than a stock reply."""
RETRY_NS: Final = 3_600 * SECOND_NS
"""How long a single turn that comes again counts as a retry."""
ORDINARY_MAX: Final = 1 << 16
"""The entries of ``_Ordinary``, of about 130 bytes each, beyond which it starts empty again."""
_UNKNOWN: Final = "-"
"""In a log, the place of a reply that another store was given."""

_INDEX_NAME: Final = "memory_message_log"
_INDEX: Final = f"CREATE INDEX {_INDEX_NAME} IF NOT EXISTS FOR (l:MessageLog) ON (l.id)"
_READ: Final = "MATCH (l:MessageLog {id: $id}) RETURN l.digests, l.page, id(l) ORDER BY l.page"
_KNOWN: Final = "UNWIND $keys AS key MATCH (m:Memory {key: key}) RETURN key, m.id"
_WRITE: Final = """\
UNWIND $pages AS page MERGE (l:MessageLog {id: $id, page: page[0]}) SET l.digests = page[1], l.space = $space"""
_REWRITE: Final = "MATCH (l) WHERE id(l) = $node SET l.digests = $digests, l.space = $space"


class _Ordinary(dict[int, str]):
    """The digests of messages with nothing to mask, cut or leave out, by a hash of each with its log.

    It spares the examination of a history that is passed again. An entry follows from the message alone, so no edit,
    rollback or other writer outdates it, and only the log tells what is new. It holds no text. A message with a secret
    is examined in every call, since a later one may repeat that secret. Racing callers need no lock.
    """


class _Examined(NamedTuple):
    """The messages of a call. A *position* counts all of them, and a *place* those that are not wholly private."""

    spoken: list[tuple[Said, str, int]]
    """By place, each with its masked text and its number of secrets."""
    digests: list[str]
    """By place."""
    positions: list[int]
    """By place."""
    whole: dict[int, str]
    """By place, the masked messages with the memory's own text, which 0.6.0 stored too."""
    lines: list[Line]
    """By position, what tells whether a turn is off the record."""


def add_messages(call: Call, messages: Sequence[Said], session: str, shared: Mapping[str, Any]) -> Added:
    """Store the new messages in the caller's transaction. ``shared`` has the inputs of ``store`` for all of them."""
    view, space = call.context.view, shared["space"]
    redaction = Redaction(call.rows(HIDDEN, space=space) if "hidden" in view.property_keys() else ())
    log = log_id(session, space or None)
    spoken, passed, positions, whole, lines = _examine(call, messages, log, redaction)
    pages = call.rows(_READ, id=log) if "MessageLog" in view.labels() else ()
    erased = Erased(call)
    stored = " ".join(str(digests) for digests, _, _ in pages).split() or list(erased.positions(source_of(log)))
    earlier = {place: _digest_of(log, spoken[place][0]) for place in whole}
    _recognise_earlier(log, stored, passed, [message for message, _, _ in spoken], earlier)

    def forms_of(place: int) -> list[str]:
        texts = (spoken[place][1], whole[place]) if place in whole else (spoken[place][1],)
        return [form for text in texts for form in stored_forms(redaction.storable(text))]

    if erased:
        _recognise_erased(stored, passed, forms_of)
    first = len(stored) // PAGE * PAGE if pages else 0
    places = None
    if prompt := _prompt_of_single_turn([message for message, _, _ in spoken], log, passed):
        _catch_up(call, stored, passed)
        places = _new_in_turn(call, stored, passed, _time(call, prompt) or call.now)
    if places is None:
        places = new_places(stored, passed, [one.role == "user" and len(text) >= LONG for one, text, _ in spoken])
    added = Added([], len(spoken) - len(places), session_in(session, space))
    # What is off the record stays in the log as a digest, so that the history is recognised when it is passed again.
    left_out = screen(call, lines, {positions[place] for place in places}, added.session, space)
    off_record = {place for place, position in enumerate(positions) if position in left_out}
    hide_messages(call, space, _stored_keys(stored, passed, off_record.difference(places), min(places, default=None)))
    if not places:
        return added
    keys = [key_at(number, passed[place]) for number, place in enumerate(places, len(stored))]
    earlier_keys = [
        key_at(number, earlier[place]) for number, place in enumerate(places, len(stored)) if place in whole
    ]
    # An export has the memories and their keys, but not the log.
    restored = _ids_by_key(call, keys + earlier_keys)
    items: list[Any] = []
    for number, (key, place) in enumerate(zip(keys, checked(places), strict=True), len(stored)):
        one, text, secrets = spoken[place]
        gaps = (placeholder(number, redaction.storable(form)) for form in (text, whole.get(place, text)))
        gap = next((gap for gap in gaps if in_log(log, gap) in erased), None) if erased else None
        if place in whole and key_at(number, earlier[place]) in restored:
            passed[place] = earlier[place]
        elif gap and key not in restored:
            passed[place] = gap  # it was erased on another machine
        elif one.role == "assistant" and ":" in "".join(passed[place - 1 : place] or stored[-1:]):
            passed[place] = placeholder(number, redaction.storable(text))  # its turn was erased while it ran
        elif text and key not in restored and place not in off_record:
            role, source = ("person", "user_input") if one.role == "user" else ("assistant", "llm_inference")
            item: Any = {"content": redaction.storable(text), "speaker": one.speaker, "role": role, "source": source}
            items.append(placed(call, item | shared | {"key": key, "at": _time(call, one), "session": added.session}))
            added.masked = (added.masked or 0) + secrets or None
    old = too_old(call, items)
    items = [item for place, item in enumerate(items) if place not in old]
    added.ids = [one.id for one in store_items(call, items, with_similar=False) if one.status != "rejected"]
    added.too_old = len(old) or None
    added.known = len(spoken) - len(added.ids) - len(off_record.intersection(places)) - len(old)
    if old and not (items or pages):  # without a session, nothing would ever delete the log
        return added
    stored += map(passed.__getitem__, places)
    changed = {start // PAGE: " ".join(stored[start : start + PAGE]) for start in range(first, len(stored), PAGE)}
    _write_log(call, log, space, changed, pages)
    return added


def _write_log(call: Call, log: str, space: str | None, changed: Mapping[int, str], pages: Sequence[Any]) -> None:
    """Write the digests of some pages by their numbers. ``pages`` are the rows of ``_READ``."""
    if _INDEX_NAME not in [index.name for index in call.context.view.indexes()]:
        call.rows(_INDEX)
    new: list[Any] = []
    for number, digests in changed.items():
        # After the writes of the messages, MERGE would first build an index of the transaction's own nodes.
        nodes = [node for _, page, node in pages if page == number]
        for node in nodes:
            call.rows(_REWRITE, node=node, digests=digests, space=space)
        if not nodes:
            new.append([number, digests])
    if new:
        call.rows(_WRITE, id=log, space=space, pages=new)


def _examine(call: Call, messages: Sequence[Said], log: str, redaction: Redaction) -> _Examined:
    """Mask and digest the messages, and give their secrets to ``redaction``."""
    ordinary = call.state.cache(_Ordinary) if len(messages) >= RUN_MIN else _Ordinary()  # a single turn is no history
    if len(ordinary) > ORDINARY_MAX:
        ordinary.clear()
    spoken, digests, positions, whole, lines = examined = _Examined([], [], [], {}, [])
    for position, message in enumerate(checked(messages)):
        role, speaker, at, given = message
        is_reply = role == "assistant"
        key = hash((log, role, speaker, str(at), given))
        if digest := ordinary.get(key):
            spoken.append((message, given, 0))
            lines.append(Line(is_reply, speaker, given, is_cleared=True))
        elif public := without_private(given).strip():
            text = spoken_part(public)
            if text != public:
                whole[len(spoken)] = redaction.masked(public)[0]
            masked, secrets = redaction.masked(text)
            digest = _digest_of(log, message._replace(text=text or public))
            is_ordinary = masked == given and not secrets and not is_off_record(given, not is_reply)
            if is_ordinary:
                ordinary[key] = digest
            spoken.append((message, masked, secrets))
            lines.append(Line(is_reply, speaker, given if has_private(given) else text, is_cleared=is_ordinary))
        else:
            lines.append(Line(is_reply, speaker, given))
            continue
        digests.append(digest)
        positions.append(position)
    return examined


def _prompt_of_single_turn(messages: Sequence[Said], log: str, passed: Sequence[str]) -> Said | None:
    """Return the user's message if only replies follow it, and its digest has no time to tell it from an equal one."""
    if [place for place, message in enumerate(messages) if message.role == "user"] != [0]:
        return None
    prompt = messages[0]
    is_erased = ":" in passed[0]
    # A message with a time has the digest of one without if the log has that; see ``_recognise_earlier``.
    is_timed = prompt.at is not None and passed[0] != _digest_of(log, prompt._replace(at=None))
    return None if is_erased or is_timed else prompt


def _catch_up(call: Call, stored: list[str], turn: Sequence[str]) -> None:
    """Append a turn to the log as often as it is stored there already. An export or a sync brings no log."""
    while True:
        keys = [key_at(number, digest) for number, digest in enumerate(turn, len(stored))]
        found = _ids_by_key(call, keys)
        if keys[0] not in found:
            return
        stored += (digest if key in found else _UNKNOWN for key, digest in zip(keys, turn, strict=True))


def _new_in_turn(call: Call, stored: Sequence[str], turn: Sequence[str], said: DateTime) -> Sequence[int] | None:
    """Return the positions of a single turn's new messages, or None if it is a retry or has a new prompt."""
    start = next((number for number in reversed(range(len(stored))) if stored[number] == turn[0]), None)
    if start is None:
        return None
    if start == len(stored) - 1 and len(turn) > 1:  # the prompt came first, and now its reply has arrived
        return range(1, len(turn))
    keys = [key_at(number, digest) for number, digest in enumerate(stored[start : start + PAGE], start)]
    ids = _ids_by_key(call, keys)
    own = [ids[key] for key, old, new in zip(keys, stored[start:], turn, strict=False) if old == new and key in ids]
    # If the turn was deleted, the next message tells how old it is at least.
    stored_at = time_of_id(max(own) if own else min(ids.values(), default=""))
    return range(len(turn)) if stored_at and said.utc_ns() - stored_at.utc_ns() >= RETRY_NS else None


def _ids_by_key(call: Call, keys: list[str]) -> dict[str, str]:
    possible = possible_values(call, "key", keys)
    rows: list[Any] = call.rows(_KNOWN, keys=possible) if possible else []
    return {key: str(id) for key, id in rows}


def _stored_keys(stored: list[str], passed: Sequence[str], places: set[int], first_new: int | None) -> list[str]:
    """Return the keys of some passed messages that are known. An equal message elsewhere in the log is another one."""
    shift = len(stored) - (len(passed) if first_new is None else first_new)
    keys: list[str] = []
    for place in sorted(places):
        if 0 <= place + shift < len(stored) and stored[place + shift] == passed[place]:
            keys.append(key_at(place + shift, passed[place]))
        elif stored.count(passed[place]) == 1:
            keys.append(key_at(stored.index(passed[place]), passed[place]))
    return keys


def key_at(number: int, digest: str) -> str:
    """Return the key of the memory for a message of a log."""
    return _digest(f"{number} {digest}", 12)


def placeholder(number: int, text: str) -> str:
    """Return what a log has instead of the digest of an erased message."""
    return f"{number}:{len(text)}"


def _recognise_earlier(
    log: str, stored: Sequence[str], passed: list[str], messages: Sequence[Said], earlier: Mapping[int, str]
) -> None:
    """Give messages their stored digests: the ``earlier`` ones up to 0.6.0, and those without a time in 0.2.0."""
    known = set(stored)
    for place, message in enumerate(checked(messages)):
        if earlier.get(place) in known:
            passed[place] = earlier[place]
        elif message.at is not None and passed[place] not in known:
            untimed = _digest_of(log, message._replace(at=None))
            if untimed in known:
                passed[place] = untimed


def _recognise_erased(stored: Sequence[str], passed: list[str], forms_of: Callable[[int], list[str]]) -> None:
    """Give its placeholder to each unknown message that has the length and a neighbour of an erased one.

    ``forms_of`` gives the forms in which the message at a place may have been stored.
    """
    known, numbers = set(stored), dict[str, list[int]]()
    for number, digest in enumerate(stored):
        if ":" in digest:
            numbers.setdefault(digest.partition(":")[2], []).append(number)
    for place, digest in enumerate(checked(passed)):
        if digest in known:
            continue
        for number in chain.from_iterable(numbers.get(str(len(form)), ()) for form in forms_of(place)):
            follows = number and place and stored[number - 1] == passed[place - 1]
            after = stored[number + 1 : number + 2]
            next_forms = forms_of(place + 1) if place + 1 < len(passed) else ()
            is_next_erased = any(after == [placeholder(number + 1, form)] for form in next_forms)
            if follows or (not place and (is_next_erased or after in ([], passed[1:2]))):
                passed[place] = stored[number]
                break


def new_places(stored: Sequence[str], passed: Sequence[str], is_long: Sequence[bool]) -> Sequence[int]:
    """Return the positions of the passed messages that are new.

    Usually they begin as the stored ones end. Otherwise they are all new, unless they share so much with the stored
    ones that they must be the same history: an earlier state of it, or one that was edited or shortened.

    >>> [list(new_places("abcd", passed, [False] * 5)) for passed in ("abcda", "cda", "a", "abcx", "acdx")]
    [[4], [2], [0], [3], [3]]
    """
    sizes = range(min(len(stored), len(passed)), 0, -1)
    overlap = next((n for n in checked(sizes) if stored[-n] == passed[0] and stored[-n:] == passed[:n]), 0)
    if overlap < min(RUN_MIN, len(stored), len(passed)):
        runs = SequenceMatcher(None, stored, passed).get_matching_blocks()
        starts_alike = stored[0] == passed[0] and is_long[0]
        ends_alike = not overlap and any(run.size > 1 and run.a + run.size == len(stored) for run in runs)
        if starts_alike or ends_alike or any(run.size >= RUN_MIN for run in runs):
            known = {place for run in runs for place in range(run.b, run.b + run.size)}
            moved = set(stored).difference(map(passed.__getitem__, known))
            return [n for n, one in enumerate(passed) if n not in known and not (is_long[n] and one in moved)]
    return range(overlap, len(passed))


def _digest_of(log: str, message: Said) -> str:
    text = for_key(without_private(message.text).strip())
    return _digest(f"{log}\n{message.role}\n{message.speaker}\n{message.at}\n{text}", 6)


def _digest(text: str, size_bytes: int) -> str:
    return blake2b(text.encode(), digest_size=size_bytes).hexdigest()


def _time(call: Call, message: Said) -> Any:
    time = message.at if isinstance(message.at, DateTime) else moment_of(message.at, call.now, call.zone)
    if time is None and message.at is not None:
        raise ArgumentError(f"A message's time is such as 2026-03-01T10:30:00Z, not {message.at!r}.")
    return time
