"""``memoradb memory remove``: ask why a memory should go, and forget or erase it accordingly."""

from __future__ import annotations

import sys

import click

from memoradb.memory.attribute import HasMemory
from memoradb.memory.search.similar import SAME_SCORE_MIN

from .memory_output import repeats_note, say, say_memory, say_undo
from .options import target_options
from .target import opened
from .words import MODE_OF_REASON, REASONS, status_word


@click.command("remove")
@click.argument("ids", nargs=-1, required=True)
@click.option("--why", type=click.Choice(list(REASONS)), help="Why they should go. The default is to ask.")
@click.option("--reason", help="A note for the history.")
@click.option("--yes", "-y", is_flag=True, help="Erase without asking again.")
@target_options
def command(
    ids: tuple[str, ...],
    why: str | None,
    reason: str | None,
    yes: bool,
    data: str | None,
    url: str | None,
    token: str | None,
) -> None:
    """Remove memories, so that no assistant is given them any more.

    \b
    outdated     It was true or useful, and no longer is.
    wrong        It was never true, and is not learned again.
    do-not-keep  No assistant can read it any more.
    erase        It is deleted permanently, with its history.

    `revive` reverses the first three. `list` and `recall` show the ids. To remove a whole import, use `remove-source`,
    and to erase all about a person or with some text, `erase`.
    """  # noqa: D301 - click wants the backspace character itself
    if why is None and not sys.stdin.isatty():
        raise click.UsageError(f"Say why with --why: {', '.join(REASONS)}.")
    with opened(data, url, token, creates=False) as database:
        why = why or _ask_why(database, ids)
        if why == "erase":
            from .memory_erase import confirm_and_erase  # loads the storage

            confirm_and_erase(database, {"ids": list(ids), "reason": reason}, yes)
        else:
            _forget(database, ids, MODE_OF_REASON[why], reason)


def _ask_why(database: HasMemory, ids: tuple[str, ...]) -> str:
    for id in ids:
        say_memory((id,), database.memory.inspect(id).text)
    say("")
    reason_of_key = {reason[0]: reason for reason in REASONS}
    for key, reason in reason_of_key.items():
        say(f"[{key}] {reason.replace('-', ' ')}: {REASONS[reason]}")
    keys = click.Choice(list(reason_of_key), case_sensitive=False)
    return reason_of_key[click.prompt("Why should it go?", type=keys, prompt_suffix=" ")]


def _forget(database: HasMemory, ids: tuple[str, ...], mode: str, reason: str | None) -> None:
    removed = database.memory.forget(list(ids), mode, reason)
    for memory in removed:
        say(f"{memory.id}  removed: {status_word(memory.status)}")
        if memory.restored:
            say(f"In use again, since it had replaced them: {', '.join(memory.restored)}")
        if memory.note:
            say(memory.note)
    others = {other.id: other for memory in removed for other in memory.same}
    if mode != "hide" and len(ids) == 1:  # hiding has searched already
        if note := repeats_note(database, removed[0].transaction):
            say(note)
        others = {other.id: other for other in database.memory.similar(ids[0]) if other.score >= SAME_SCORE_MIN}
    if others:
        say("\nThese may say the same, and stay until you remove them too:")
        for other in others.values():
            say_memory((other.id, other.why), other.content, other.stale)
        say("")
    if transaction := removed[0].transaction:
        say_undo(transaction)
