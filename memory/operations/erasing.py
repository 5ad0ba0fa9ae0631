"""``erase``: remove memories from the store and its history. Models can neither call it nor get a tool for it."""

from __future__ import annotations

import hashlib
import shlex
from collections import Counter
from typing import TYPE_CHECKING, Annotated, Any, Final, cast

import msgspec
from msgspec import Struct

from memoradb.core.caller import Action
from memoradb.core.errors import ArgumentError, EntityNotFound

from ..activity.question_log import excerpt
from ..activity.waiting_prompts import drop_prompts
from ..call import Call
from ..graph.membership import source_in
from ..inputs import Moment
from ..model.access import Audience
from ..model.changing import check_hold
from ..operation import Skip, operation
from ..operation_result import OperationResult
from ..schema import ITEM
from ..search.similar import SAME_SCORE_MIN, similar_to_each
from ..text.whole_words import without_escapes

if TYPE_CHECKING:
    from pyroaring import BitMap64

    from ..erasing.choosing import Choice
    from ..erasing.past import Node, Past

LISTED_MAX: Final = 100
UNREACHED: Final = (
    "Erasing cannot reach exports, backups until they next run, the files that were imported, the "
    "assistants' own transcripts, statement logs, or what was sent to a model."
)
LOSES_RESTORE_POINTS: Final = (
    "Each backup loses its older restore points, for all spaces: its next run keeps only what the database still has."
)
HOW_TO_PURGE: Final = (
    "To purge the files and backups of text that was deleted earlier, erase by `text` or `space` with `--purge` "
    "(in Python, `purge=True`). Backups then lose their older restore points."
)
MAY_REMAIN: Final = "Nothing matches in the database, but its files, backups and other copies may still have the text."
_BACKUP_IS_BEHIND: Final = "A backup has not run since the last erasure, and still has what that erased."
_REMAINS: Final = "remains of memories that were deleted earlier"
_LOSES_RECORD: Final = (
    "Activity loses the texts of all earlier prompts and questions in the same space, since any may quote this. "
    "Copies of that space's graph that were made for algorithms are dropped."
)
_VERSIONS: Final = "UNWIND $nodes AS node OPTIONAL MATCH (n) WHERE id(n) = node RETURN node, n.version ORDER BY node"
_COMPARED_MAX: Final = 10
"""The most memories of an erasure for each of which similar ones are listed."""


class Affected(OperationResult, Struct):
    """A memory, or another thing, that an erasure concerns."""

    id: Annotated[str, "Its id."]
    why: Annotated[str, "How it is related to the selection."]
    content: Annotated[str | None, "The start of its latest text; only in a dry run."] = None
    space: Annotated[str | None, "Its space; only in a dry run."] = None


class Erasure(OperationResult, Struct):
    """The result of ``erase``."""

    erasure: Annotated[int | None, "Its number in `db.erasures`; none after a dry run."]
    total: Annotated[int, "Number of memories that go."]
    memories: Annotated[list[Affected], "The first 100 of them after `skip`."]
    others: Annotated[dict[str, int], "Number of other things that go, by kind."]
    related: Annotated[
        list[Affected], "Up to 100 memories that stay, but mention the name, rest on these or may say the same."
    ]
    notes: Annotated[list[str], "What erasing does not reach."]
    items: Annotated[list[Affected], "The first 100 items of the LangGraph store that go; only in a dry run."] = []
    spared: Annotated[
        int, "Number of things that stay, and have the text only inside a word or with other accents."
    ] = 0
    near_matches: Annotated[list[Affected], "The first 100 of them; only in a dry run."] = []
    may_remain: Annotated[bool, "Nothing matches, but the files or copies may have it. `purge` cleans them."] = False
    digest: Annotated[str | None, "Stands for what would go, as the value of `expected`; only in a dry run."] = None


_KINDS: Final = {
    "Episode": "wordings",
    "Trace": "traces",
    "Entity": "names",
    "Concept": "topics",
    "Session": "sessions",
    "Predicate": "predicates",
    "MemoryProject": "projects",
    "ImportedDocument": "records of imported files",
    "MemorySource": "sources",
    "Distillation": "records of distilling",
    ITEM: "items of the LangGraph store",
}


@operation(writes=True, action=Action.ERASE)
def erase(
    call: Call,
    ids: Annotated[list[str] | str | None, "Ids of memories, also of deleted ones."] = None,
    *,
    text: Annotated[str | None, "Whatever has had this text as whole words, in any case. It is not recorded."] = None,
    about: Annotated[str | None, "The memories about this person, thing or topic, and what the person said."] = None,
    session: Annotated[str | None, "The memories of this session."] = None,
    project: Annotated[str | None, "The memories of this project."] = None,
    until: Annotated[Moment | None, "The memories from before this time."] = None,
    source: Annotated[str | None, "The memories of the imported source with this id or name."] = None,
    space: Annotated[str | None, "Only in this space. Alone, it selects the whole space."] = None,
    within_words: Annotated[bool, "Also match `text` inside a word, or with other accents."] = False,
    all_spaces: Annotated[bool, "Erase by `about` or `until` in every space that has a match."] = False,
    reason: Annotated[str | None, "The reason, which the receipt keeps."] = None,
    dry_run: Annotated[bool, "Only show what would go."] = False,
    purge: Annotated[bool, "Purge the files and backups of deleted text, even if nothing matches."] = False,
    expected: Annotated[str | None, "Fail unless the same goes as in the dry run with this `digest`."] = None,
    skip: Skip = 0,
) -> Erasure:
    """Erase memories for good, from the store and its history, with all that came of them. This cannot be undone.

    A memory must satisfy all given conditions. If no `space` is named, then `session`, `project` and a lone `until`
    search the default space, and the other conditions all spaces. If `about` matches in several, name one or give
    `all_spaces`. The files are purged in the background; `db.awaitErasures` waits for that. Backups lose their older
    restore points. Erasing a whole space also purges what was deleted from it earlier.
    """
    from memoradb.storage.erasure.receipts import files_note, spared_note

    from ..erasing import remains
    from ..erasing.choosing import RESTS_ON_IT, SELECTED, Choice  # loads NumPy
    from ..erasing.leftovers import mentioning, of_other_programs
    from ..erasing.past import Past, ids_of
    from ..erasing.removing import remove, remove_questions
    from ..erasing.selecting import Conditions, names_of, selected
    from ..erasing.waiting import chosen_prompts, marks_of_turns
    from ..transfer.instruction_files import Files, still_in, without_words

    words = [one for one in (text, about, session, project, source) if one is not None]
    if not (ids or words or until or space) or (ids is not None and not ids) or not all(one.strip() for one in words):
        raise ArgumentError(
            "The selection is empty.",
            hint="Give `ids`, `text`, `about`, `session`, `project`, `until`, `source` or `space`.",
        )
    if within_words and not text:
        raise ArgumentError("`within_words` needs a `text`.")
    if all_spaces and (space is not None or session or project):
        raise ArgumentError("`all_spaces` cannot be combined with `space`, `session` or `project`.")
    if (overlay := call.context.overlay) and overlay.counters.contains_updates:  # the history lacks these changes
        raise ArgumentError("`memory.erase` must come before any other write of its transaction.")
    choice = Choice(Past.read(call), text, within_words=within_words)
    if choice.matches([reason or ""]):
        raise ArgumentError("The `reason` contains the text to erase, and the receipt would keep it.")
    if space is None and (session or project or not (ids or words or all_spaces)):
        space = rights.home if (rights := call.context.caller.spaces) else ""  # another space may be another person's
    conditions = Conditions(list(ids) if ids else None, about, session, space, project, cast("Any", until))
    try:
        nodes = selected(call, choice.past, conditions)
    except EntityNotFound as error:
        if remains.is_history_cut(call):
            error.hint = f"{error.hint} {HOW_TO_PURGE}"
        raise
    choice.select(_of_source(call, choice.past, nodes, source, space) if source else nodes)
    if text and space and not choice.past.ids(spaces={space}) and not remains.has_lost_memories(call, space):
        _check_not_elsewhere(choice, space)
    if about and space is None and not all_spaces:
        _check_one_space(choice)
    if ids and len(ids) <= _COMPARED_MAX:
        _take_repetitions(call, choice, nodes)
    digest = _digest(call, choice)
    if expected not in (None, digest):
        raise ArgumentError("What would be erased has changed since the preview, so nothing was erased.")
    memories = choice.memories()
    for node in memories if source else ():
        if choice.going[node] == SELECTED and len({*map(source_in, node.last("sources") or ())}) > 1:
            choice.going[node] = "selected; another source has it too"
    for node in memories:
        check_hold(node.last("id"), node.last("held") and not node.is_deleted)

    others = Counter(_KINDS[node.kind] for node in choice.going if node.kind in _KINDS)
    others["titles, aliases and paths"] = len(choice.stripped)
    if text:
        others.update(_choose_questions(call, choice, space))
    prompts = chosen_prompts(call, choice, conditions, source)
    choice.marks += marks_of_turns(call, choice, conditions, source)
    others["prompts that wait to be captured"] = len(prompts)
    is_whole_space = not (ids or words or until)  # a user who said nothing yet can still close their account
    has_remains = purge or (is_whole_space and remains.has_lost_memories(call, space or ""))
    if has_remains and not (choice.going or others.total()):
        others[_REMAINS] = 1
    if has_remains and space is not None and choice.asked_in is not None:
        choice.asked_in.add(space)
    has_effect = bool(choice.going or others.total())
    notes, gone = [UNREACHED], ids_of((*choice.going, *choice.stripped))
    for number, why, written in choice.past.reasons if call.context.caller.spaces is None else ():
        if not gone.intersect(written) and choice.matches([why]):
            notes.append(f"The reason of transaction {number} keeps the text until a memory that it changed is erased.")
    names = names_of(choice.past, about, space) if about else set[str]()
    mentions = mentioning(choice, names, space) if names else {}
    if mentions:
        notes.append(
            f"Memories that only mention the name or a part of it stay ({len(mentions):,}). Erase by id or text."
        )
    spared = choice.spared()
    if spared and not call.is_by_window:  # which lists them, with a button to include them
        notes.append(
            f"Matches inside a word or with other accents stay ({len(spared):,}). To erase them too, add "
            "`--within-words` (in Python, `within_words=True`)."
        )
    named_spaces = choice.spared_spaces() if dry_run and text and space is None else []
    for name in named_spaces[:LISTED_MAX]:
        how = f"give `--space {shlex.quote(name)}` in place of `--text` (in Python, `space=`)"
        if call.is_by_window:
            how = "choose that space in the list, without a search"
        notes.append(f"The space `{name}` stays, since the text is only a part of its name. To erase all of it, {how}.")
    has_record = bool(memories) and call.state.question_log.oldest() is not None
    if has_record or others["recorded questions"] or len({node.space for node in memories}) > 1:
        notes.append(_LOSES_RECORD)
    if text or names:
        notes += of_other_programs(call, choice, names, space)
    notes += _of_other_machines(call, is_by_text=bool(text), has_effect=has_effect, has_remains=has_remains)
    contents = [content for node in memories for content in node.texts("content")]
    files = Files(call).having([about, *contents] if about else contents, choice.is_in if text else None)
    if not dry_run:  # the log keeps the answer
        files = without_words(files, filter(None, (text, about)))
    if note := still_in(files):
        notes.append(note)
    if not has_effect:
        notes += _without_purge(call, space if is_whole_space else None)
    elif others[_REMAINS] or remains.backups(call):
        notes.append(LOSES_RESTORE_POINTS)
    may_remain = HOW_TO_PURGE in notes and (bool(text) or is_whole_space)
    if not (dry_run or has_effect or is_whole_space):
        message = MAY_REMAIN if may_remain else "Nothing matches the selection, so nothing was erased."
        raise ArgumentError(message, hint=" ".join(notes[1:]) or None)

    if call.is_by_window and HOW_TO_PURGE in notes:  # it has a button for that
        notes.remove(HOW_TO_PURGE)

    def listed(whys: dict[Node, str], skip: int = 0) -> list[Affected]:
        # The log keeps the answer to a request, so only a dry run, which commits nothing, has texts.
        first = [(node, why) for node, why in whys.items() if node.kind == "Memory"][skip : skip + LISTED_MAX]
        if not dry_run:
            return [Affected(str(node.last("id")), why) for node, why in first]
        return [Affected(str(n.last("id")), why, excerpt(str(n.last("content"))), n.space or None) for n, why in first]

    alike = _alike(call, choice) if ids and len(memories) <= _COMPARED_MAX else {}
    linked = choice.related()
    if RESTS_ON_IT in linked.values():
        notes.append("What rests on an erased memory loses that evidence, and is not marked as stale for it. Check it.")
    by_project = [node for node in memories[skip : skip + LISTED_MAX] if text and choice.is_only_in(node, "project")]
    going = listed(choice.going | dict.fromkeys(by_project, "the name of its project has the text"), skip)
    related = listed(alike | linked | mentions)
    items = _items(choice) if dry_run else []
    near_matches = _near_matches(choice, spared, named_spaces) if dry_run else []
    erasure = remove(call, choice, reason) if gone and not dry_run else None
    if others.total() and not (gone or dry_run):
        erasure = remove_questions(call, choice, reason)
    if erasure and is_whole_space:
        remains.forget_deletions(call, space or "")
    if erasure and files:
        call.context.writer.put_note(*files_note(erasure, files))
    if erasure and spared:
        call.context.writer.put_note(*spared_note(erasure, len(spared)))
    if not dry_run:
        drop_prompts(call.state.engine.storage.vfs, prompts)
    return Erasure(
        erasure=erasure,
        total=len(memories),
        memories=going,
        others=+others,
        related=related,
        notes=notes,
        items=items,
        spared=len(spared),
        near_matches=near_matches,
        may_remain=may_remain,
        digest=digest if dry_run else None,
    )


def _digest(call: Call, choice: Choice) -> str:
    """Hash the ids and versions of what goes. No text enters it, since the log keeps a request."""
    going = call.rows(_VERSIONS, nodes=sorted(node.id for node in choice.going))
    return hashlib.sha256(repr(going).encode()).hexdigest()[:32]


def _check_one_space(choice: Choice) -> None:
    """Refuse a name that selects in several spaces, where it may stand for several people."""
    from ..erasing.choosing import SELECTED

    spaces = {node.space for node, why in choice.going.items() if why == SELECTED}
    spaces.update(node.space for node in choice.stripped)
    if len(spaces) > 1:
        raise ArgumentError(
            f"The name matches in several spaces, so nothing was erased: {_list_spaces(spaces)}.",
            hint="Name one with `--space`, or take all with `--all-spaces` (in Python, `space=` or `all_spaces=True`).",
        )


def _check_not_elsewhere(choice: Choice, unknown_space: str) -> None:
    """Refuse a space that may be misspelt. A purge would succeed there, and seem to have erased the text."""
    past = choice.past
    if not choice.going and (found := past.search(past.ids("Memory"), choice.is_in)):
        spaces = {node.space for node in past.in_order(found)}
        raise ArgumentError(
            f"The space `{unknown_space}` has no memories, so nothing was erased. "
            f"The text is in {_list_spaces(spaces)}.",
            hint="Check the space's spelling, or leave it out to erase in all spaces.",
        )


def _list_spaces(spaces: set[str]) -> str:
    names = [f"`{space}`" if space else 'the default space ("")' for space in sorted(spaces)]
    more = f" and {len(names) - LISTED_MAX:,} more" if len(names) > LISTED_MAX else ""
    return ", ".join(names[:LISTED_MAX]) + more


def _items(choice: Choice) -> list[Affected]:
    """List the first items of the LangGraph store that go."""
    items = [(node, why) for node, why in choice.going.items() if node.kind == ITEM][:LISTED_MAX]
    return [Affected(str(n.last("id")), why, excerpt(str(n.last("value"))), n.space or None) for n, why in items]


def _near_matches(choice: Choice, spared: BitMap64, named_spaces: list[str]) -> list[Affected]:
    """List the first nodes that stay although they nearly match, each with the latest text that does."""
    listed: list[Affected] = []
    for node in choice.past.in_order(spared, LISTED_MAX):
        texts = (*reversed(node.texts("value", "content")), *node.texts(), *node.texts("key"))
        text = next(filter(choice.is_near, texts))
        why = "has it in a word, or with other accents"
        if node.kind in _KINDS:
            why = f"not a memory, but one of the store's {_KINDS[node.kind]}"
        elif node.space in named_spaces:
            why += "; the name of its space has it as a word"
        listed.append(Affected(str(node.last("id") or node.last("name")), why, excerpt(text), node.space or None))
    return listed


def _take_repetitions(call: Call, choice: Choice, selected: BitMap64) -> None:
    """Add the messages that repeat a selected memory, unless they are locked or on hold."""
    from pyroaring import BitMap64

    from ..correcting.repeats import repetitions
    from ..erasing.choosing import REPEATS_IT  # these load NumPy

    # A message takes its reply, and no other turn.
    ids = [node.last("id") for node in choice.going if node.id in selected and node.last("message") is None]
    found = BitMap64(set[int]().union(*repetitions(call, ids).values()))
    if found:
        messages = choice.past.in_order(found & choice.past.ids("Memory"))
        choice.take([node for node in messages if not node.is_protected], REPEATS_IT)
        choice.take_unused()


def _alike(call: Call, choice: Choice) -> dict[Node, str]:
    """Return the memories in use that resemble a chosen one, such as the message from which it was learned."""
    ids: set[str] = set()
    for node in choice.memories():
        asked = [(str(node.last("content")), _COMPARED_MAX)]
        # A turn that no search finds is still on disk.
        (similar,) = similar_to_each(call, asked, node.space, explains=False, audience=Audience.PERSON)
        ids.update(other.id for other in similar if other.score >= SAME_SCORE_MIN)
    found = choice.past.search(choice.staying("Memory") - choice.past.deleted, ids.__contains__, "id")
    return dict.fromkeys(choice.past.in_order(found), "may say the same")


def _without_purge(call: Call, whole_space: str | None) -> list[str]:
    """Say what may still be on disk although an erasure finds nothing."""
    from ..erasing import remains

    notes = [_BACKUP_IS_BEHIND] if remains.is_backup_behind(call) else []
    if whole_space is None:
        return [*notes, HOW_TO_PURGE] if remains.has_files_or_copies(call) else notes
    doubts = remains.doubts_about(call, whole_space)
    return [*notes, *doubts, HOW_TO_PURGE] if doubts else notes


def _of_other_machines(call: Call, *, is_by_text: bool, has_effect: bool, has_remains: bool) -> list[str]:
    """Say how far an erasure reaches in the store's sync groups."""
    from ..sync.state import groups

    sends = [not state.settings.get("receive_only") for state in groups(call.notes)]
    if not has_effect:
        return ["Other machines may have it in their own history or questions."] if sends and is_by_text else []
    notes: list[str] = []
    if any(sends) and has_remains:
        notes.append("Other machines may still have what was deleted earlier. Erase it there too.")
    if any(sends) and is_by_text:
        notes.append("Other machines follow, but may have it in their own history or questions. Erase it there too.")
    if any(sends):
        notes.append("The receipt cannot know a machine that has only ever synced with --receive-only. Check there.")
    if not all(sends):
        notes.append("A sync group from which this store only receives keeps its copies. Erase there too.")
    return notes


def _of_source(call: Call, past: Past, nodes: BitMap64, name: str, space: str | None) -> BitMap64:
    """Return the memories of the source with this id or name. Its node goes with the last of them."""
    from ..erasing.remains import is_history_cut
    from ..transfer.sources import items_of, list_sources

    listed = {source.id: source.name for source in list_sources(call, space)}
    records = [node for node in past.of("MemorySource") if space in (None, node.space)]
    names = {node.last("id"): node.last("name") for node in records} | listed
    meant = [name] if name in names else sorted(id for id in names if names[id] == name)
    if len(meant) > 1:
        raise ArgumentError(f"Several sources are called `{name}`.", hint=f"Give one of the ids {', '.join(meant)}.")
    if not meant:
        hint = "`memoradb memory sources` lists them."
        hint += f" {HOW_TO_PURGE}" if is_history_cut(call) else ""
        raise ArgumentError(f"There is no source `{name}`.", hint=hint)
    (id,) = meant
    # Captured sessions and the imports of earlier releases have no entries in `sources`.
    items = {item.id for item in items_of(call, id, 0, 2**31)} if id in listed else set[str]()
    memories = nodes & past.ids("Memory")
    found = past.search(memories, items.__contains__, "id")
    return found | past.search(memories, lambda entry: source_in(entry) == id, "sources")


def _choose_questions(call: Call, choice: Choice, space: str | None) -> Counter[str]:
    """Make an erasure reach the recorded questions that have its text, and count them."""
    from memoradb.storage.opening.directory import read_seat

    rights, storage = call.context.caller.spaces, call.state.engine.storage
    own = rights.home if space is None and rights and not rights.read.is_all_but else space
    spaces = set[str]() if own is None else {own}
    counts = Counter[str]()
    for asked in call.state.question_log.newest():
        reach = asked.reach()
        line = msgspec.json.encode((asked.inputs, asked.given, asked.reply, asked.why)).decode()
        if (space is None or space in reach) and choice.is_in(without_escapes(line)):
            counts["recorded questions"] += 1
            if not reach.is_all_but and spaces.isdisjoint(reach.names):
                spaces |= reach.names
    choice.asked_in = spaces
    if storage.path is not None and read_seat(storage.vfs, storage.path) is not None:
        counts["the cluster's record of questions"] = 1  # the leader cannot search what other members were asked
        if own is None:
            choice.asked_in = None
    return counts
