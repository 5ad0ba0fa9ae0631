"""The part of ``memoradb install`` that sets up the store: its time zone, its first memories and its models."""

from __future__ import annotations

import os
import shutil
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Final, NamedTuple

import click

import memoradb
from memoradb.assistants.hook import following
from memoradb.assistants.install.language import proposed_model
from memoradb.clients.registry import ASSISTANTS
from memoradb.core.errors import MemoraDBError
from memoradb.core.extras import extra_hint, has_embed_extra
from memoradb.core.host.capture_scope import Scope
from memoradb.core.host.own_store import own_store
from memoradb.core.host.person import this_person
from memoradb.core.text.printable import printable
from memoradb.memory.transfer.assistant_homes import Homes
from memoradb.server.client.assistant import Remote

LEARNING_REQUESTS: Final = 20
"""The most requests a day for learning rules. It spreads the cost of a long imported history over several days."""


class Learner(NamedTuple):
    """An assistant that can serve as the language model."""

    client: str
    title: str
    program: str
    arguments: tuple[str, ...]

    @property
    def command(self) -> list[str]:
        """The command that the store runs; empty if the program is not installed."""
        path = shutil.which(self.program)
        return [os.path.abspath(path), *self.arguments] if path else []


LEARNERS: Final = [
    Learner(name, assistant.title, assistant.program, assistant.as_model)
    for name, assistant in ASSISTANTS.items()
    if assistant.as_model
]


class Models(NamedTuple):
    """The names of a store's models."""

    embedding: str | None = None
    language: str | None = None


@dataclass
class Store:
    """The store or server that the assistants use. A step that fails is reported, and the others still run."""

    data: str | None
    remote: Remote | None = None
    space: str = ""
    scope: Scope = field(default_factory=Scope)
    has_only_read_spaces: bool = False
    is_complete: bool = True

    @property
    def directory(self) -> str:
        """The path of the local store."""
        return self.data or own_store()

    @property
    def is_local(self) -> bool:
        """Whether its models can be chosen here."""
        return self.remote is None

    @cached_property
    def is_read_only(self) -> bool:
        """Whether the assistants may store nothing. While a server is away they may, so that an upgrade works."""
        return self.remote.is_read_only() if self.remote else self.has_only_read_spaces

    @property
    def right_to_write(self) -> str:
        """What an installation that may only read lacks."""
        return "a token that may write" if self.remote else "--space"

    @property
    def consent(self) -> following.Consent:
        """The consent to following the assistants' own files."""
        return following.Consent(self.directory, self.remote, self.space, self.scope)

    @cached_property
    def models(self) -> Models:
        """The models that it has. Asking creates no store."""
        if not (self.is_local and os.path.isdir(self.directory)):
            return Models()
        from memoradb.memory.operations.embedding import embedder

        # `doctor` tells of a store that does not open.
        with suppress(MemoraDBError, OSError):
            if os.listdir(self.directory):
                with memoradb.open(self.directory) as database:
                    progress = database.memory.run(embedder, {})
                    return Models(progress.wanted or progress.active, database.memory.distilling().model)
        return Models()

    def tell_of_readers(self, name: str) -> None:
        """Say who else will read what is captured here, if anybody may."""
        what = "will read everything that you type to your assistants, also outside repositories"
        if self.remote:
            click.echo(printable(f"Everybody who may read your space at {self.remote.url} {what}."))
            return
        if not (target := self._shared_through()):
            return
        click.echo(printable(f"The space {self.space} syncs through {target}. Colleagues who sync it {what}."))
        click.echo(printable(f"To keep your sessions to yourself, install with --space OWN --read-space {self.space}."))
        if not (name or this_person().address):
            click.echo("They see this machine's name. To show yours, install with --name NAME.")

    def _shared_through(self) -> str | None:
        """Return the target through which the space syncs, if it is a named one. Asking creates no store."""
        with suppress(MemoraDBError, OSError):
            if self.space and os.listdir(self.directory):
                with memoradb.open(self.directory) as database:
                    groups = database.sync.status()
                # A target without spaces has all those that no other one names.
                named = [group for group in groups if self.space in (group.spaces or ())]
                whole = [group for group in groups if group.spaces is None]
                return next((group.target for group in named or whole if not group.receive_only), None)
        return None

    def set_up(self, imported: list[Path], follow: bool | None, learner: Learner | None, model: str | None) -> None:
        """Do what the user has chosen. The models come last, since their work would slow the import down."""
        if self.is_local:
            self._set_zone()
        if imported:
            self._import(imported)
        if follow is False or not self.is_read_only:
            self._follow(follow)
        if learner:
            self._choose_learner(learner)
        if model and self.is_local:
            self._choose_model(model)
        if (imported or model) and self.models.embedding:
            from . import reembed

            reembed.embed_in_background(self.directory)
            click.echo("Memories are embedded in the background. `memoradb memory reembed` shows how many wait.")

    def stop_learning(self, removed: list[str]) -> None:
        """Stop a removed assistant from learning rules, unless the user has chosen it in another way since."""
        names = [" ".join(learner.command) for learner in LEARNERS if learner.client in removed and learner.command]
        if names and self.models.language in names:
            with memoradb.open(self.directory) as database:
                if database.memory.distilling().budget == LEARNING_REQUESTS:
                    database.memory.model("none")
                    click.echo("No more rules are learned.")

    def add_features(self, on: list[str], off: list[str]) -> None:
        """Add what the store does to one list, and what it could do to the other."""
        if self.consent.is_given:
            on.append("following the assistants' memory files")
        elif not self.is_read_only and Homes.here().files():
            off.append("sharing the assistants' own memory files (--follow)")
        if self.models.language:
            on.append("learning in the background")
        if self.models.embedding:
            on.append("recall by meaning")
        elif self.is_local:
            off.append(f"recall by meaning (--model {proposed_model()})")
            if not has_embed_extra():
                click.echo(f"Recall by meaning needs an extra. {extra_hint('embed')}")

    def _set_zone(self) -> None:
        """Give the store the machine's time zone. A new store takes it by itself."""
        from memoradb.core.host.machine import machine_zone
        from memoradb.memql.time_zone import set_zone

        if (zone := machine_zone()) and os.path.exists(self.directory):
            try:
                with memoradb.open(self.directory) as database:
                    set_zone(database.execute, zone)
            except (MemoraDBError, OSError) as error:
                click.echo(printable(f"The store's time zone was not set to {zone}: {error}"), err=True)

    def _import(self, paths: list[Path]) -> None:
        from . import memory_import  # loads the engine

        remote, context = self.remote, click.get_current_context()
        where = {"url": remote.url} if remote else {"data": self.data}
        context.meta["memoradb.token_file"] = remote and remote.token_file
        context.meta["memoradb.ca_file"] = remote and remote.ca_file
        options = {"has_folder": self.scope.has, "space": self.space or None}
        try:
            context.invoke(memory_import.command, paths=paths, **options, **where)
        except SystemExit as end:  # the report has said what was skipped
            if end.code not in (0, 1, 3):  # a signal
                raise
            self.is_complete &= end.code != 1

    def _follow(self, follow: bool | None) -> None:
        """Start or stop following. With None, it stays off, or goes on for the same files."""
        consent = self.consent
        if follow is False and consent.is_given:
            click.echo("The assistants' memory files are no longer followed. What was read stays.")
        if follow is False or (follow is None and not consent.is_given):
            consent.withdraw()
            return
        try:
            consent.give(is_renewal=follow is None)
            report = following.follow(consent.listed)
        except (MemoraDBError, OSError) as error:
            click.echo(printable(f"The assistants' memory files were not read: {error}"), err=True)
            self.is_complete = False
            return
        for what, remark in report.failed.items():
            click.echo(printable(f"Not read: {what} ({', '.join(remark.examples)})."), err=True)
        click.echo("The assistants' memory files are followed, and never edited. --no-follow stops that.")

    def _choose_learner(self, learner: Learner) -> None:
        from memoradb.memory.distilling.settings import allow_command

        from .memory_model import try_model
        from .target import opened

        command = learner.command
        click.echo(f"Asking {learner.title} a test question.")
        try:
            try_model("", "", command)
            with opened(self.data, None, None) as database:
                allow_command(self.directory, command)
                database.memory.model(command=command, tasks="rules", requests=LEARNING_REQUESTS)
        except MemoraDBError as error:
            advice = f"Check that `{learner.program}` is logged in, and install again."
            click.echo(printable(f"{learner.title} does not learn rules: {error.message}\n{advice}"), err=True)
            self.is_complete = False
            return
        self.models = self.models._replace(language=learner.title)
        click.echo(f"{learner.title} learns your rules. `memoradb memory model none` stops that.")

    def _choose_model(self, model: str) -> None:
        from . import reembed
        from .target import opened

        try:
            with opened(self.data, None, None) as database:
                reembed.choose(database, model)
        except (MemoraDBError, click.ClickException) as error:
            advice = f"The assistants work without it. To try again, pass --model {model}."
            click.echo(printable(f"The model is not set up: {error.message}\n{advice}"), err=True)
            self.is_complete = False
            return
        self.models = self.models._replace(embedding=None if model == "none" else model)
