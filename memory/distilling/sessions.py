"""Distil a session, a part at a time. Each run records how far it has read, so a session may go on afterwards."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from itertools import chain, zip_longest
from typing import Any, Final, NamedTuple

from memoradb.core.errors import MemoraDBError
from memoradb.core.temporal.calendar import DAY_NS, SECOND_NS
from memoradb.core.temporal.datetimes import DateTime

from ..call import Call
from ..ids import first_id_at
from ..local_time import days_meant, local, moment_of
from ..model.access import Audience
from ..model.conversation import IS_SPOKEN, Author, speaker_for
from ..model.cues import make_cue_index
from ..model.status import has_status
from ..model.typed import typed
from ..schema import CURRENT, IS_MEMORY, TRUST, level_of
from ..storing.items import store_items
from ..text.normalising import is_repetition
from ..text.redacting import HIDDEN, Redaction, without_private
from . import prompts
from .answers import Proposal, cues_in, mentions, proposals
from .jobs import LABEL, Job, Request, asked_ns, key_of
from .settings import Settings

QUIET_NS: Final = 600 * SECOND_NS
"""A session is finished when nothing was stored in it for this long."""
RECENT_NS: Final = 7 * DAY_NS
"""Sessions of this age go before an older backlog. Both are read in order, so that later facts end earlier ones."""
MESSAGES_MAX: Final = 200
KNOWN_MAX: Final = 15
KNOWN_SHARE: Final = 0.25
"""The part of a request's data that is kept for similar memories."""
_SEARCHES_MAX: Final = 24
_KNOWN_CHARACTERS_MAX: Final = 400

_IS_MESSAGE: Final = f"{IS_SPOKEN} AND m.at >= datetime($since)"
_FIELDS: Final = """\
m {.id, .content, .speaker, .role, .at, .project, .source, .trust, .metadata, .pinned, .locked, .held, .reviewed,
  .received_from, .written_by, .client, .distilled, .space,
  .cues, .importance, .personal, .learned, .key}"""
_SESSIONS: Final = f"""\
MATCH (m:Memory)-[:IN_SESSION]->(s:Session) WHERE {_IS_MESSAGE} AND $given
RETURN s.id, m.space, m.received_from, max(m.id), max(m.at) AS last ORDER BY last, s.id"""
_READ_IN_GROUP: Final = """\
MATCH (m:Memory {distilled_up_to: true})-[:IN_SESSION]->(s:Session) WHERE $session IS NULL OR s.id = $session
RETURN s.id, m.space, m.received_from, max(m.id)"""
_TELL_GROUP: Final = "MATCH (m:Memory {id: $id}) SET m.distilled_up_to = true"
"""Runs stay on their machine. This mark travels, so that a machine that takes a session over reads on from there."""
_READ: Final = f"""\
MATCH (r:{LABEL}) WHERE r.last IS NOT NULL
WITH r.job AS job, max(r.last) AS last, max(CASE WHEN r.offset IS NULL THEN r.last END) AS whole
RETURN job, last, coalesce(whole = last, false)"""
_PLACE: Final = f"""\
MATCH (r:{LABEL} {{job: $job}}) WHERE r.last IS NOT NULL
RETURN r.last, r.offset ORDER BY r.last DESC, r.offset DESC LIMIT 1"""
_MESSAGES: Final = f"""\
MATCH (:Session {{id: $session}})<-[:IN_SESSION]-(m:Memory)
WHERE coalesce(m.space, '') = coalesce($space, '') AND (m.id > $last OR m.id = $last AND $offset > 0) AND {_IS_MESSAGE}
  AND coalesce(m.received_from, '') = coalesce($machine, '') AND $given
WITH m ORDER BY m.id LIMIT {MESSAGES_MAX} RETURN {_FIELDS}"""
_EACH: Final = f"UNWIND $ids AS id MATCH (m:Memory {{id: id}}) WHERE $given RETURN id, {_FIELDS}"
_MARK: Final = """\
UNWIND $ids AS id MATCH (m:Memory {id: id}) SET m.distilled = $run, m.cued = CASE WHEN m.cues IS NULL THEN false END,
  m.was_typed = CASE WHEN m:Preference|Decision THEN true END"""
"""``was_typed`` tells these from the preferences and decisions of earlier releases, which may quote pasted text."""
_ONLY_OF_USER: Final = ("preference", "decision")
ALWAYS: Final = "0001-01-01T00:00Z"
_DAYS: Final = ("Thursday", "Friday", "Saturday", "Sunday", "Monday", "Tuesday", "Wednesday")
"""From 1 January 1970 on."""


class Shown(NamedTuple):
    """A memory as the model is given it."""

    memory: dict[str, Any]
    text: str


class _Messages(NamedTuple):
    """The messages that one machine has stored in a session. Only within these do ids follow the order of arrival."""

    session: str
    space: str | None
    machine: str | None
    """None for this one."""

    @property
    def key(self) -> str:
        return key_of(*self) if self.machine else key_of(self.session, self.space)


def waiting(call: Call, settings: Settings) -> list[Job]:
    """Return a job for each session with unread messages of this machine, or of one that it has taken on."""
    quiet = first_id_at(max(call.context.now_ns - QUIET_NS, asked_ns(call)) + 1_000_000)
    recent, older, since = list[Job](), list[Job](), settings.since or ALWAYS
    for part, last, at in _unread(call, since):
        if part.machine is None or part.machine in settings.machines:
            job = Job(part.key, "facts", part.space, partial(_request, part, since), part.session, last < quiet)
            (recent if at.utc_ns() > call.context.now_ns - RECENT_NS else older).append(job)
    return recent + older


def left_to_others(call: Call, settings: Settings) -> list[str]:
    """Return the other machines that have unread messages, and that this one has not taken on."""
    if "received_from" not in call.context.view.property_keys():
        return []
    machines = {str(part.machine) for part, _, _ in _unread(call, settings.since or ALWAYS) if part.machine}
    return sorted(machines.difference(settings.machines))


def _unread(call: Call, since: str) -> Iterator[tuple[_Messages, str, DateTime]]:
    """Yield what no model has read to its end, with the id and the time of its last message."""
    read: dict[Any, Any] = {job: (last, is_whole) for job, last, is_whole in call.rows(_READ)}
    in_group = _read_in_group(call, None)
    for session, space, machine, last, at in given_rows(call, _SESSIONS, since=since):
        if isinstance(session, str) and isinstance(last, str):
            part = _Messages(session, space, machine)
            if (last, True) > read.get(part.key, ("", True)) and last > in_group.get(part.key, ""):
                yield part, last, at


def _read_in_group(call: Call, session: str | None) -> dict[str, str]:
    """Return by job the id of the last message that any machine's model has read."""
    if "distilled_up_to" not in call.context.view.property_keys():
        return {}
    rows: list[Any] = call.rows(_READ_IN_GROUP, session=session)
    return {_Messages(*part).key: str(last) for *part, last in rows}


def given_rows(call: Call, statement: str, **parameters: Any) -> list[Any]:
    """Run a statement in which ``$given`` stands for the predicate on the memories that a model may be given."""
    call = call.guarded
    return call.rows(statement.replace("$given", f"{has_status(call)} AND {IS_MEMORY}"), **parameters)


def given(call: Call, ids: Iterable[str]) -> dict[str, Any]:
    """Return the properties of those memories that a model may see, by id."""
    return {row[0]: row[1] for row in given_rows(call, _EACH, ids=list(ids))}


def redacted(call: Call, space: str | None, memories: Iterable[Any]) -> list[Shown]:
    """Leave out private parts, secrets and the details of hidden memories, which a program may have stored.

    A message that is excluded gets an empty text, and one that repeats an old claim is followed by its correction.
    """
    from ..correcting.corrector import Corrector
    from ..provenance.derivation import read, slots_of  # these load NumPy
    from ..selecting.gate import Gate
    from ..writing.footnotes import with_corrections

    memories = list(memories)
    slots = slots_of(call, (memory["id"] for memory in memories))
    excluded = slots.compress(~Gate(call, Audience.DERIVED).admits(slots))
    left_out = {id for _, id in read(call, excluded, "id")}
    redaction = Redaction(call.rows(HIDDEN, space=space))
    corrector, masked = Corrector(call.guarded), list[tuple[Any, str]]()
    for memory in memories:
        id, text = memory["id"], without_private(str(memory["content"]))
        if corrector.stays_out(id, text):
            left_out.add(id)
        masked.append((memory, redaction.masked(with_corrections(id, text, corrector.check(id, text).repeated))[0]))
    return [Shown(one, "" if one["id"] in left_out else redaction.storable(text).strip()) for one, text in masked]


def line_of(call: Call, name: int | str, shown: Shown) -> str:
    """Return the line of a prompt for a memory."""
    at, speaker = local(shown.memory["at"], call.zone), shown.memory["speaker"] or shown.memory["role"]
    speaker = speaker_for(speaker and str(speaker), _author(call, shown.memory))
    day = f"{_DAYS[at.days % 7]} {str(at).partition('T')[0]}" if isinstance(at, DateTime) else None
    label = "number" if isinstance(name, int) else "name"
    return prompts.line({label: name, "day": day, "speaker": speaker and str(speaker)[:80], "text": shown.text})


def _author(call: Call, memory: Mapping[str, Any]) -> str | None:
    """Return the other person whose words a memory has."""
    from ..provenance.derivation import slots_of  # loads NumPy

    if not call.authors.may_occur:
        return None
    return next(iter(call.authors.of(call.context.view, slots_of(call, [memory["id"]]))), None)


def unchanged(call: Call, shown: Mapping[Any, Shown]) -> dict[Any, Shown]:
    """Leave out what was hidden, retracted or corrected while the model was thinking, and read the rest again."""
    now = given(call, (one.memory["id"] for one in shown.values()))
    again = {name: Shown(now.get(one.memory["id"], {}), one.text) for name, one in shown.items()}
    return {name: one for name, one in again.items() if one.memory.get("content") == shown[name].memory["content"]}


def _place(call: Call, part: _Messages) -> tuple[Any, Any]:
    """Return the id of the last message that was read, and how many of its characters if not all."""
    rows: list[Any] = call.rows(_PLACE, job=part.key)
    last, offset = rows[0] if rows else ("", None)
    in_group = _read_in_group(call, part.session).get(part.key, "")
    return (in_group, None) if in_group >= last else (last, offset)


def _request(part: _Messages, since: str, call: Call, size_bytes: int) -> Request | None:
    space = part.space
    start = last, offset = _place(call, part)
    rows = given_rows(call, _MESSAGES, **part._asdict(), last=last, offset=offset, since=since)
    person = call.authors.signer_of(rows[0][0]) if rows else None
    call = call.acting_for(person)
    messages: dict[int, Shown] = {}
    room, end = int(size_bytes * (1 - KNOWN_SHARE)), start
    for memory, text in redacted(call, space, (row[0] for row in rows)):
        skipped = offset if memory["id"] == last else 0
        whole = Shown(memory, text[skipped:])
        room -= len(line_of(call, MESSAGES_MAX, whole).encode()) if whole.text else 0
        if room < 0 and messages:
            break
        if room < 0:
            messages[1] = Shown(memory, piece := _start_of(whole.text, int(size_bytes * (1 - KNOWN_SHARE))))
            end = memory["id"], skipped + len(piece) if piece != whole.text else None
            break
        end = memory["id"], None
        if whole.text:
            messages[len(messages) + 1] = whole
    if end == start:
        return None
    known = _known(call, space, list(messages.values()), int(size_bytes * KNOWN_SHARE))
    lines = ([line_of(call, name, one) for name, one in shown.items()] for shown in (messages, known))

    def finish(call: Call, answer: str, run: str) -> dict[str, Any]:
        call = call.acting_for(person)
        if _place(call, part) != start:  # another leader or machine has read this part meanwhile
            return {}
        counts = _store(call, answer, run, space, unchanged(call, messages), unchanged(call, known)) if messages else {}
        if end[1] is None and "synced" in call.context.view.property_keys():
            call.rows(_TELL_GROUP, id=end[0])
        return {"last": end[0], "offset": end[1], "messages": len(messages), **counts}

    return Request(prompts.for_facts(*lines) if messages else None, finish)


def _start_of(text: str, size_bytes: int) -> str:
    """Return a piece of a long message, which ends with a sentence or a word if it can."""
    piece = text[:size_bytes].encode()[:size_bytes].decode(errors="ignore")
    ends = (re.match(rf"(?s).{{{len(piece) // 2},}}{mark}", piece) for mark in (r"(?:\n|[.!?] )", " "))
    return piece if piece == text else next((found[0] for found in ends if found), piece)


def _known(call: Call, space: str | None, messages: Sequence[Shown], size_bytes: int) -> dict[str, Shown]:
    """Return the memories other than messages that are most like the messages, by short names."""
    from ..ranking.ranking import Ranking  # loads NumPy
    from ..selecting.corpus import Corpus, sessions_of

    within = Corpus(call, space, CURRENT)
    projects = list({one.memory["project"] for one in messages})
    unspoken = within.groups(lambda speaker, role: not (speaker or role))
    filters = [lambda rows: unspoken.take(within.group_of(rows)) | (sessions_of(within, rows) < 0)]
    filters += [partial(within.hold_in, projects=projects)] if within.has_projects else []
    by_people = sorted(messages, key=lambda one: (one.memory["source"] == "llm_inference", -len(one.text)))
    each = [Ranking(call, within, one.text[:1_000]).best(5, filters).hits for one in by_people[:_SEARCHES_MAX]]
    ids = dict.fromkeys(hit.passage.id for hit in chain(*zip_longest(*each)) if hit)
    known: dict[str, Shown] = {}
    # What one person says must neither end nor repeat what is known of another.
    authors = {_author(call, one.memory) for one in messages}
    similar = [memory for memory in given(call, ids).values() if _author(call, memory) in authors]
    for one in redacted(call, space, similar):
        cost = len(line_of(call, "m10", one).encode())
        if 0 < len(one.text) <= _KNOWN_CHARACTERS_MAX and cost <= size_bytes and len(known) < KNOWN_MAX:
            known[f"m{len(known) + 1}"], size_bytes = one, size_bytes - cost
    return known


def _store(
    call: Call, answer: str, run: str, space: str | None, messages: Mapping[int, Shown], known: Mapping[str, Shown]
) -> dict[str, int]:
    from .permissions import why_it_waits  # loads NumPy

    backed, dropped = proposals(answer, {number: one.text for number, one in messages.items()})
    said = [(one.text, one.memory["at"]) for one in known.values()]
    ids: list[str] = []
    for proposal in backed:
        item = _item(call, proposal, messages) | {"space": space}
        days = days_meant(proposal.text, item["at"], call.zone)
        if not any(is_repetition(proposal.text, text) and days_meant(text, at, call.zone) == days for text, at in said):
            said.append((proposal.text, item["at"]))
            waits = set_outdated(item, [known[name].memory for name in proposal.texts("supersedes") if name in known])
            # The schema demands `permits` of a model, but scripts that were written without it keep working.
            waits |= bool(why_it_waits(proposal.fields.get("permits"), must_declare=False))
            (stored,) = store_items(call, [item], with_similar=False, withhold=waits)
            ids += [stored.id] * (stored.status in ("created", "pending"))
    call.rows(_MARK, ids=ids, run=run)
    make_cue_index(call)
    return {"stored": len(ids), "backed": len(backed), "dropped": dropped + len(backed) - len(ids)}


def _item(call: Call, proposal: Proposal, messages: Mapping[int, Shown]) -> Any:
    """Return the inputs of ``store``. The model decides neither source nor trust, nor the project's name."""
    cited = [messages[number].memory for number in proposal.cited]
    author, quoted = _author_of_quote(call, proposal, messages)
    said = " ".join((proposal.text, *(messages[number].text for number in proposal.cited)))
    kind = next((one for one in proposal.texts("type") if one in prompts.TYPES), "fact")
    if kind in _ONLY_OF_USER and author is not Author.USER:
        kind = "fact"
    at = max((one["at"] for one in cited), key=DateTime.utc_ns)
    # What an assistant says may come from a file of the project, which must not reach other projects.
    is_personal = (
        proposal.fields.get("everywhere") is True and author is Author.USER and quoted["source"] == "user_input"
    )
    since, until = _day(call, proposal, "since", ""), _day(call, proposal, "until", "T23:59:59")
    shared = [one for one in quoted["metadata"] or () if all(one in (other["metadata"] or ()) for other in cited)]
    return {
        "content": proposal.text,
        "type": kind,
        "cues": cues_in(proposal.fields),
        "source": "external_tool" if author in (Author.OTHER, Author.COLLEAGUE) else "llm_inference",
        "at": at,
        "about": [name for name in proposal.texts("about")[:5] if len(name) <= 80 and mentions(said, name)],
        "project": None if is_personal else quoted["project"],
        "metadata": shared or None,
        "based_on": [one["id"] for one in cited],
        # Small models give an event's day as its end, which would hide it at once.
        "valid_from": since if since and since.utc_ns() <= at.utc_ns() else None,
        "valid_to": until if until and until.utc_ns() > at.utc_ns() + DAY_NS else None,
    }


def _author_of_quote(call: Call, proposal: Proposal, messages: Mapping[int, Shown]) -> tuple[Author, Any]:
    """Return whose words a proposal quotes, and the message. Pasted text is foreign, even if a reply repeats it."""
    from ..provenance.derivation import slots_of  # these load NumPy
    from ..selecting.messages import Messages

    found: dict[Author, Any] = {}
    for number in proposal.quoted:
        memory = messages[number].memory
        message = Messages(call, call.context.view, slots_of(call, [memory["id"]]))
        author = next(author for author in Author if message.are_by(author).all())
        if author is Author.USER and not proposal.quotes(typed(memory["content"])):
            author = Author.OTHER
        found.setdefault(author, memory)
    author = next(author for author in (Author.USER, Author.OTHER, *Author) if author in found)
    return author, found[author]


def _day(call: Call, proposal: Proposal, name: str, time: str) -> DateTime | None:
    for text in proposal.texts(name):
        with suppress(MemoraDBError):
            return moment_of(text + time, None, call.zone) if re.fullmatch(r"[12]\d{3}-\d\d-\d\d", text) else None
    return None


def set_outdated(item: dict[str, Any], rivals: Sequence[Any]) -> bool:
    """Decide who ends whom, and return whether a person must approve that.

    A model may end only what a model inferred and no person has kept.
    If a rival was said later, the new fact is the outdated one.
    """
    timed = [(one["at"].utc_ns() - item["at"].utc_ns(), one) for one in rivals if isinstance(one["at"], DateTime)]
    if later := [one["at"] for gap, one in timed if gap > 0]:
        item["valid_to"] = min(filter(None, (*later, item["valid_to"])), key=DateTime.utc_ns)
        return False
    earlier = [one for _, one in timed if not (one["locked"] or one["held"])]
    item["supersedes"] = [one["id"] for one in earlier]
    if earlier and item["source"] == "external_tool" and any(one["source"] != item["source"] for one in earlier):
        return True  # pasted text must not end what the user said
    return not all(is_inferred(one) and _scope(one) == _scope(item) for one in earlier)


def is_inferred(memory: Any) -> bool:
    """Return whether a model wrote a memory, and no person has kept it."""
    is_weak = level_of(memory["trust"]) <= TRUST["llm_inference"]
    is_distilled = memory["distilled"] is not None and memory["source"] == "external_tool"
    return (
        (memory["source"] == "llm_inference" or is_distilled)
        and is_weak
        and not (memory["pinned"] or memory["reviewed"])
    )


def _scope(memory: Any) -> tuple[Any, Any]:
    return memory["project"], memory["metadata"]
