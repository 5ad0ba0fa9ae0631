"""Print memories and their differences as paragraphs that fit the terminal."""

from __future__ import annotations

import os
import re
import shutil
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

import click

from memoradb.core.errors import ConfigurationError, MemoraDBError
from memoradb.core.text.printable import printable
from memoradb.memory.model.headings import is_note
from memoradb.memory.model.location import cited

from .words import origin_word, status_word, voice_words

if TYPE_CHECKING:
    from memoradb.memory.attribute import HasMemory
    from memoradb.memory.operations.activity import Activity
    from memoradb.memory.operations.distilling import Distilling, Run, UndoneRun
    from memoradb.memory.operations.names import Named
    from memoradb.memory.operations.projects import Moved, Project
    from memoradb.memory.operations.remind import Briefing
    from memoradb.memory.outputs import Added, Context, Found, Remembered, Section
    from memoradb.memory.storing.items import Stored

SHOWN_CHARACTERS_MAX: Final = 600
"""Length at which a listed text is shortened on a terminal."""
WEAK_FIT: Final = 0.3
"""The ``fit`` below which the store probably knows nothing about a question."""
SPACES_MAX: Final = 10
PIPE_WIDTH: Final = 120
MENTIONED_MAX: Final = 3
"""Memories that are listed for each entry of the activity."""

_SPACES: Final = "MATCH (m:Memory) WHERE m.space IS NOT NULL RETURN DISTINCT toString(m.space) AS space ORDER BY space"
_LENGTH: Final = "MATCH (m:Memory {id: $id}) RETURN size(rtrim(m.content))"


def say(text: str, prefix: str = "", **style: Any) -> None:
    """Print text with control characters escaped and a prefix on each line. Lines are wrapped only on a terminal."""
    text = printable(text.replace("\r\n", "\n"))
    lines = text.split("\n")
    if sys.stdout.isatty():
        from rich.console import Console
        from rich.text import Text

        width = max(shutil.get_terminal_size().columns - len(prefix), 10)
        lines = [line.plain for line in Text(text).wrap(Console(), width)]
    for line in lines:
        click.secho((prefix + line).rstrip(), **style)


def say_memory(heading: Sequence[object], content: str, stale: str | None = None) -> None:
    """Print a heading, and a text that is indented so that it cannot pass for another heading."""
    say(printable("  ".join(str(part) for part in heading if part), keep=""), dim=True)
    say(shortened(content), "  ")
    if stale:
        say(stale, "  ", fg="yellow")


def shortened(text: str) -> str:
    """Shorten a listed text, if it goes to a terminal."""
    more = len(text) - SHOWN_CHARACTERS_MAX
    return f"{text[:SHOWN_CHARACTERS_MAX]}... ({more:,} more characters)" if more > 0 and sys.stdout.isatty() else text


def line_width() -> int:
    """Return the width for lines that are not stored text."""
    return shutil.get_terminal_size().columns if sys.stdout.isatty() else PIPE_WIDTH


def repeats_note(database: HasMemory, transaction: int | None) -> str | None:
    """Return how many messages repeat what a change has taken back. It is committed, so a failure only omits that."""
    with suppress(MemoraDBError):
        return database.memory.repeats(transaction).note if transaction else None
    return None


def say_undo(transaction: int) -> None:
    """Print the command that reverts a transaction."""
    say(f"`memoradb memory undo {transaction}{same_store()}` takes it back.")


def same_store(takes_url: bool = True) -> str:
    """Return the options that named this command's store. A suggested command without them would change another."""
    context = click.get_current_context()
    words: list[str] = []
    if data := context.params.get("data"):
        words += ["--data", data]
    elif takes_url and (url := context.params.get("url")):
        words += ["--url", re.sub(r"(?<=://)[^/]*@", "", url)]
        for name in ("user", "token_file", "ca_file"):
            if value := context.meta.get(f"memoradb.{name}"):
                words += [f"--{name.replace('_', '-')}", value]
    if not words:
        return ""
    from memoradb.clients.setup.launch import shell_line  # most commands name no store

    return " " + shell_line(words, "powershell")


def say_masked(count: int | None) -> None:
    """Warn that secrets were not stored, if any."""
    if count:
        say(f"Secrets replaced by [secret]: {count:,}. `store` and `correct` keep them with --keep-secrets.")


def show_memories(memories: Sequence[Found | Remembered], space: str | None, execute: Callable[..., Any]) -> None:
    """Print the memories that were found in a space, or else where others are."""
    if not memories:
        say("No memories found.")
        with suppress(ConfigurationError):  # a recall over several databases may come from none
            _say_spaces(space, [name for (name,) in execute(_SPACES).rows])
    elif getattr(memories[0], "fit", 1) < WEAK_FIT:
        say("Probably nothing is known about this. The closest memories are:\n")
    listed: set[str] = set()
    for number, memory in enumerate(memories):
        section: Section | None = getattr(memory, "section", None)
        if memory.id in listed and not section:
            continue
        if number:
            say("")
        day = memory.at and str(memory.at).partition("T")[0]
        status = memory.status != "active" and status_word(memory.status)
        session = memory.session and f"in {memory.session}"
        location = memory.location and memory.location.path and f"from {cited(memory.location)}"
        if location and is_note(memory.session):  # it is named after the same file
            session = None
        elif not location and "page" in memory.metadata:
            location = f"page {memory.metadata['page']}"
        project = memory.project and f"project {memory.project}"
        other = (name := getattr(memory, "space", None)) and name != space and f"space {name}"
        database = getattr(memory, "database", None)
        days = memory.refers_to and f"refers to {', '.join(memory.refers_to)}"
        is_dated = memory.valid_from and memory.valid_from != memory.at
        start = is_dated and f"valid from {str(memory.valid_from).partition('T')[0]}"
        text = memory.content
        if offsets := getattr(memory, "passage", None):
            lengths = execute(f"{'USE $database ' * bool(database)}{_LENGTH}", {"id": memory.id, "database": database})
            goes_on = any(length > offsets[1] for (length,) in lengths.rows)
            text = f"{'... ' * bool(offsets[0])}{text}{' ...' * goes_on}"
        for label, quote in (
            ("In reply to", getattr(memory, "in_reply_to", None)),
            ("Reply", getattr(memory, "reply", None)),
            ("Then", getattr(memory, "follow_up", None)),
            ("Now", getattr(memory, "successor", None)),
        ):
            if quote:
                text += f"\n{label}: {' '.join(quote.content.split())}{' ...' * bool(quote.passage)}"
        if repeated := getattr(memory, "repeats", None):
            text += f"\nIt may repeat what was taken back of {repeated}."
        if memory.cues and not hasattr(memory, "why"):  # among matches, they would outweigh the texts
            text += f"\nCues: {memory.cues}"
        place = database and f"database {database}", other, project, session, location
        if section:
            listed.update(item.id for item in section.items)
            text = section.heading if memory.id in listed else text
        heading = (
            memory.id,
            day,
            days,
            start,
            memory.type,
            status,
            *voice_words(memory),
            *place,
            origin_word(memory.source, memory.author),
        )
        say_memory(heading, text, None if memory.id in listed else memory.stale)
        if section:
            _say_section(section)


def _say_section(section: Section) -> None:
    last = 0
    for item in section.items:
        if item.number > last + 1:
            say("...", "    ", dim=True)
        if item.heading:
            say(f"{item.heading}:", "  ")
        line = f"  (line {item.lines[0]})" if item.lines else ""
        say(f"{item.id}  {item.content}{line}".replace("\n", "\n" + " " * (len(item.id) + 2)), "    ")
        if item.stale:
            say(item.stale, "      ", fg="yellow")
        last = item.number
    if section.left_out:
        total = len(section.items) + section.left_out
        say(f"Partial: {len(section.items):,} of {total:,} items. `recall --id ID` reads on from one.", "  ", dim=True)


def _say_spaces(asked: str | None, spaces: list[str]) -> None:
    from difflib import get_close_matches

    if asked and asked not in spaces:
        say(f"There is no space {asked!r}.{'' if spaces else ' The store has none, so leave out --space.'}")
    if spaces and asked not in spaces:
        shown = list(dict.fromkeys((*get_close_matches(asked or "", spaces), *spaces[:SPACES_MAX])))[:SPACES_MAX]
        more = f", and {len(spaces) - len(shown):,} more" if len(spaces) > len(shown) else ""
        say(printable(f"Spaces, which --space chooses: {', '.join(shown)}{more}", keep=""))


def _show_stored(stored: Stored) -> None:
    from memoradb.memory.storing.items import WAS_HIDDEN

    if stored.status == "rejected":
        if not stored.similar:
            say(f"Rejected. {stored.note}")
        elif stored.similar[0].why == WAS_HIDDEN:
            say(f"{stored.id}  rejected: it is not to be kept. If it may be, run `memoradb memory revive {stored.id}`.")
        else:
            say(f"{stored.id}  rejected: it was removed as wrong. If it is true, add --supersedes {stored.id}.")
        return
    note = {
        "reinforced": ": it was already known",
        "conflict": ": it contradicts another fact",
        "pending": ": it waits for `memoradb memory review`",
    }
    say(f"{stored.id}  {stored.status}{note.get(stored.status, '')}")
    say_masked(stored.masked)
    if stored.note:
        say(stored.note)
    if stored.ended:
        say(f"It replaces {', '.join(stored.ended)}.")
    if stored.similar:
        say("\nIf one of these is now outdated, store again with --supersedes ID:")
        for similar in stored.similar:
            say_memory((similar.id, similar.why), similar.content, similar.stale)
        say("")


def _show_all_stored(all_stored: Sequence[Stored]) -> None:
    for stored in all_stored:
        _show_stored(stored)


def _show_context(context: Context) -> None:
    say(context.text or "Nothing is known about this.")


def _show_named(named: Named) -> None:
    say(printable(f"Names of this topic: {', '.join(named.names)}", keep=""))


def _show_activity(activity: Activity) -> None:
    from .outline import minute, say_parts

    for entry in activity.entries:
        if question := entry.question:
            call, what = question, [f"question {question.number}", f"given: {question.total:,}"]
        elif change := entry.change:
            call, what = change, [f"transaction {change.transaction}", *change.effects, "undone" * change.undone]
        else:
            continue
        say_parts([minute(call.at), call.client or "", call.operation, *what], bold=True)
        if words := question.question if question else entry.change and entry.change.reason:
            say(f'"{shortened(words)}"', "  ")
        for one in call.memories[:MENTIONED_MAX]:
            say_parts([one.id, " ".join(shortened(one.content or "").split())], "  ")
        if entry.change and "aged" in entry.change.effects:
            say(f"Memories deleted by the rules of retention: {call.total:,}", "  ")
        elif call.total > MENTIONED_MAX:
            say(f"... and {call.total - MENTIONED_MAX:,} more", "  ")
    for session in activity.sessions:
        say_parts([minute(session.last), session.client, session.project or ""], bold=True)
        say(shortened(session.title) or "Only the briefing", "  ")
        counts = [f"given: {session.given:,}", f"changed since: {session.changed:,}"]
        say_parts([*counts, f"`memoradb memory questions --session-of {session.number}`"], "  ", dim=True)
    if activity.next:
        say(f"Older entries: --cursor {activity.next}")
    elif not (activity.entries or activity.sessions):
        say("No activity is recorded.")


def show_added(added: Added, project: str | None) -> None:
    """Print how many messages were stored, and warn if the hook will not send them in a repository."""
    say(f"Messages added to the session {added.session}: {len(added.ids):,}. Already known: {added.known:,}.")
    if added.masked:
        say(f"Secrets replaced by [secret]: {added.masked:,}.")
    if added.too_old:
        say(f"Older than a rule of retention allows, and left out: {added.too_old:,}.")
    if added.ids and not project:
        say(
            "These chat messages have no --project, so an assistant in a git repository gets them only if it searches. "
            "To have a fact sent automatically in all projects, use `memoradb memory store`."
        )


def _show_briefing(briefing: Briefing) -> None:
    say(briefing.text or "An assistant would be told nothing here yet. Pin a memory, or store a preference.")


def show_projects(projects: Sequence[Project], db: HasMemory) -> None:
    """Print the projects, and say which have no folder here."""
    from memoradb.exchange.missing_folders import missing_folders

    missing = {folder.project: folder for folder in missing_folders(db)}
    if not projects:
        say("No memory belongs to a project yet.")
    for one in projects:
        earlier = f", earlier {', '.join(one.origins)}" if one.origins else ""
        say(printable(f"{one.name}  (memories: {one.memories:,}, last {str(one.last)[:10]}{earlier})", keep=""))
        if (folder := missing.get(one.name)) is None:
            continue
        if not (folder.counterpart and os.path.isdir(folder.counterpart)):
            say("Its folder is gone. If you moved it, run `memoradb memory rename-project OLD .` there.", "  ")
        elif folder.needs_repair:
            say(printable(f"If it is your folder, run: {folder.repair}{same_store()}", keep=""), "  ")


def _show_moved(moved: Moved) -> None:
    say(
        f"Memories moved to {moved.project}: {moved.moved:,}"
        if moved.project
        else f"Memories that now apply to all projects: {moved.moved:,}"
    )
    if moved.note:
        say(moved.note)


def show_distilling(status: Distilling) -> None:
    """Print the work of the language model."""
    say(f"Model: {status.model or 'none'}", bold=True)
    if status.model:
        say(f"Waiting: {status.waiting:,}.")
        if status.unfinished:
            say(f"Sessions that follow later, as a message was stored in the last ten minutes: {status.unfinished:,}.")
        for machine in status.other_machines:
            say(f"Sessions of {machine} are left to it. If it has no model, choose yours again with --machine.")
        used_up = " The rest waits for tomorrow." if status.waiting and status.today >= status.budget else ""
        say(f"Requests today: {status.today:,} of {status.budget:,}.{used_up}")
    if status.requests:
        tokens = f"an estimated {status.tokens_in:,} tokens in, {status.tokens_out:,} out"
        say(f"So far: {status.requests:,} requests, {tokens}.")
    if status.set_aside:
        say(f"Skipped after unusable answers: {status.set_aside:,}. `memoradb memory distil` tries them again.")
    if status.error:
        say(f"Problem: {status.error}")
    if status.runs:
        say("Latest runs, which `memoradb memory undo-run ID` undoes:", bold=True)
    for run in status.runs:
        say(f"{run.id}  {str(run.at)[:16].replace('T', ' ')}  {run.session or run.task}: {_outcome(run)}", "  ")
    if status.merges:
        say("Latest merged rules, which `memoradb memory undo-run ID` separates again:", bold=True)
    for merge in status.merges:
        say_memory((merge.id, merge.project), merge.content)


def _outcome(run: Run) -> str:
    if run.error or run.undone:
        return run.error or "undone"
    if run.task == "cues":
        return f"written for {run.stored} of {run.messages} memories"
    return "judged" if run.task == "contradictions" else f"{run.stored} stored, {run.dropped} dropped"


def _show_undone_run(undone: UndoneRun) -> None:
    say(f"Removed: {len(undone.retracted):,}. In use again: {len(undone.restored):,}.")
    if undone.cues:
        say(f"Memories whose cues were removed: {undone.cues:,}.")
    if undone.kept:
        say(f"Kept because they are locked, on hold or corrected: {', '.join(undone.kept)}")


LISTS: Final = ("recall", "recent", "concepts")
"""The operations whose result ``show_memories`` prints."""
VIEWS: Final[dict[str, Callable[[Any], None]]] = {
    "store": _show_stored,
    "storeAll": _show_all_stored,
    "share": _show_all_stored,
    "context": _show_context,
    "activity": _show_activity,
    "joinNames": _show_named,
    "splitName": _show_named,
    "briefing": _show_briefing,
    "learn": lambda lesson: say(lesson.text),
    "renameProject": _show_moved,
    "move": _show_moved,
    "distilling": show_distilling,
    "undoRun": _show_undone_run,
}
"""The function that prints the result of an operation, for those that are not shown as an outline."""
