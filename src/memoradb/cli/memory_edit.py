"""``memoradb memory edit``: edit memories as Markdown, then confirm and apply the differences.

The store is closed while the command waits for the person, so a suspended editor never blocks the assistants.
"""

from __future__ import annotations

import difflib
import json
import shutil
import tempfile
from collections.abc import Callable
from contextlib import AbstractContextManager
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from msgspec import Struct

from memoradb.core.errors import MemQLError
from memoradb.core.text.printable import printable
from memoradb.exchange.editing import Plan, apply, compare, entries
from memoradb.exchange.markdown import Entry
from memoradb.exchange.markdown_files import Export, write_file

from .memory_output import say, say_masked, say_memory, say_undo
from .options import LocalPath, target_options
from .target import opened
from .words import status_word

if TYPE_CHECKING:
    from .target import Target


@click.command("edit")
@click.argument("path", required=False, type=LocalPath(exists=True, path_type=Path))
@click.option("--matching", metavar="QUESTION", help="Open the memories recalled for a question, not the newest.")
@click.option("--session", help="Open only memories from this session.")
@click.option("--space", help="The space to open, and to store new paragraphs in.")
@click.option("--limit", type=click.IntRange(0), default=200, show_default=True, help="Most memories to open.")
@click.option("--yes", "-y", is_flag=True, help="Apply changes without asking. Missing memories are kept.")
@click.option(
    "--remove-missing",
    "--retract-missing",
    "retract_missing",
    is_flag=True,
    help="Remove as wrong the memories whose paragraphs or files are missing.",
)
@target_options
def command(
    path: Path | None,
    matching: str | None,
    yes: bool,
    retract_missing: bool,
    data: str | None,
    url: str | None,
    token: str | None,
    **selection: Any,
) -> None:
    """Edit memories as Markdown.

    This opens the editor named by VISUAL or EDITOR. With PATH, it reads an exported file or folder that you edited
    elsewhere. The differences are shown, confirmed and applied in one transaction, which you can `undo`.
    """
    edit = _Edit(partial(opened, data, url, token), selection["space"], yes, retract_missing)
    try:
        if path is None:
            edit.in_editor(matching, selection)
        elif matching or selection["session"]:
            raise click.UsageError("--matching and --session choose memories for the editor; leave them out with PATH.")
        elif (export := Export(path)).is_marked:
            edit.review(export)
        else:
            raise click.UsageError(f"{path} is not a Markdown export. To add notes, use `memoradb memory import`.")
    except OSError as error:
        raise click.ClickException(str(error)) from None


class _Edit(Struct):
    """One run of the command."""

    open_store: Callable[[], AbstractContextManager[Target]]
    space: str | None
    yes: bool
    retract_missing: bool

    def in_editor(self, question: str | None, selection: dict[str, Any]) -> None:
        """Edit a draft, which is kept if it has edits that were not applied."""
        with self.open_store() as db:
            found = db.memory.recall(question, **selection) if question else db.memory.recent(**selection)
            chosen = list(entries(db, [memory.id for memory in found]))
        if chosen and len(chosen) == selection["limit"]:
            say(f"Opening the first {len(chosen):,} memories; --limit opens more.")
        draft = Path(tempfile.mkdtemp(prefix="memoradb-")) / "memories.md"
        write_file(draft, chosen)
        original, is_done = draft.read_bytes(), False
        try:
            is_done = self._edit_draft(draft, original)
        finally:
            if is_done or not draft.exists() or draft.read_bytes() == original:
                shutil.rmtree(draft.parent, ignore_errors=True)
            else:
                click.echo(f"Your edits are kept. To apply them, run this command again with the path\n{draft}")

    def _edit_draft(self, draft: Path, original: bytes) -> bool:
        while True:
            click.edit(filename=str(draft))
            if not draft.exists() or draft.read_bytes() == original:
                say('Nothing was changed. If your editor is still open, make it wait, as in EDITOR="code --wait".')
                return True
            try:
                return self.review(Export(draft))
            except MemQLError as error:
                click.echo(printable(str(error)), err=True)
                if self.yes or not click.confirm("Edit again?", default=True):
                    raise SystemExit(1) from None

    def review(self, export: Export) -> bool:
        """Show, confirm and apply the differences. Return False if the person declines."""
        while True:
            with self.open_store() as db:
                plan = compare(db, export.documents.values(), self.space)
            _show(plan)
            retract = self.retract_missing
            if plan.missing and not retract:
                retract = not self.yes and click.confirm(f"Remove the {len(plan.missing):,} missing as wrong?")
                if not retract:
                    say("The missing memories are kept.")
            counts = {
                "corrected": len(plan.corrected),
                "added": len(plan.added) + len(plan.conflicts),
                "removed": len(plan.missing) if retract else 0,
            }
            summary = ", ".join(f"{count:,} {name}" for name, count in counts.items() if count)
            if not summary or not (self.yes or click.confirm(f"Apply ({summary})?")):
                say("Nothing was changed.")
                return not summary
            with self.open_store() as db:
                applied = apply(db, plan, retract=retract)
            if applied is not None:
                say(f"Done: {summary}.")
                say_masked(applied.masked)
                say_undo(applied.transaction)
                export.refresh(applied.stored)
                return True
            say("One of these memories has just changed. The differences are now:\n")


def _show(plan: Plan) -> None:
    for held, entry in plan.corrected:
        _show_difference(f"Corrected {entry.id}", _lines(held.entry), _lines(entry))
    for entry in plan.added:
        _show_difference("New", [], _lines(entry))
    for held, entry in plan.conflicts:
        what = "changed" if held.status == "active" else f"marked as {status_word(held.status)}"
        heading = f"Conflict: {entry.id} was {what} meanwhile. It stays as it is (=), and yours is added (+)."
        _show_difference(heading, _lines(held.entry), _lines(entry), old_sign="=")
    for note, some in (
        ("Missing", plan.missing),
        ("Missing, but kept because it is locked or has changed:", plan.kept),
    ):
        for held in some:
            say_memory([f"{note} {held.entry.id}"], held.entry.content)
            say("")


def _lines(entry: Entry) -> list[str]:
    fields = (f"({name}: {json.dumps(value, ensure_ascii=False)})" for name, value in entry.fields.items())
    return [*entry.content.split("\n"), *fields]


def _show_difference(heading: str, old: list[str], new: list[str], old_sign: str = "-") -> None:
    say(heading, bold=True)
    if old[:1] == new[:1]:  # the first line identifies the memory
        say(new[0], "  ")
    for kind, old_start, old_end, new_start, new_end in difflib.SequenceMatcher(None, old, new).get_opcodes():
        if kind in ("replace", "delete"):
            say("\n".join(old[old_start:old_end]), f"{old_sign} ", fg="red")
        if kind in ("replace", "insert"):
            say("\n".join(new[new_start:new_end]), "+ ", fg="green")
    say("")
