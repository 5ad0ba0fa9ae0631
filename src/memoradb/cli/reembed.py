"""``memoradb memory reembed``: choose the embedding model of a store, and follow the switch to it."""

from __future__ import annotations

import os
import time
from typing import TYPE_CHECKING, Final

import click
import msgspec

from memoradb.core.clock import monotonic
from memoradb.core.host.own_store import directory
from memoradb.memory.embed.choice import SHORT_NAMES, Choice

from .options import target_options

if TYPE_CHECKING:
    from memoradb.database import Database
    from memoradb.memory.operations.embedding import Progress

LOADING_SECONDS: Final = 15
"""The longest wait for a model to load, when only its state is asked for. Until then, no error or count is known."""
_OWN_INDEXES: Final = "SHOW VECTOR INDEXES YIELD name, labelsOrTypes WHERE labelsOrTypes <> ['Memory'] RETURN name"


@click.command("reembed")
@click.argument("model", required=False)
@click.option("--endpoint", default="", metavar="ADDRESS", help="An OpenAI-compatible server that runs MODEL.")
@click.option("--revision", default="", help="A commit on the hub, or your label for the version at an endpoint.")
@click.option("--question-prefix", default="", help="Text that the model expects before a question.")
@click.option("--memory-prefix", default="", help="Text that the model expects before a document.")
@target_options
def command(model: str | None, data: str | None, url: str | None, token: str | None, **settings: str) -> None:
    """Choose a model, to recall by meaning as well as by words.

    MODEL is `english` (downloads 90 MB once), `multilingual` (480 MB), a sentence-transformers model on the Hugging
    Face hub or in a folder, a model at --endpoint, or `none`. The previous model answers until all memories are
    embedded. Without MODEL, show the model in use and how many memories wait; the work goes on in the background.
    """
    from .target import opened

    if not model and any(settings.values()):
        raise click.UsageError("Name the MODEL.")
    if model and url:
        raise click.UsageError("Choose a model with --data on the server's machine, or `serve --embedding-model`.")
    with opened(data, url, token, creates=bool(model)) as database:
        if model:
            _switch(database, model, **settings)
        progress = _awaited(database, until_ready=bool(model))
    click.echo(f"Recall uses {progress.active or 'words alone'}.")
    if progress.skipped:
        click.echo(f"Memories that the model fails on, and that are found by their words: {progress.skipped:,}")
    if progress.error:
        raise click.ClickException(f"{progress.error}\nThe process that holds the store keeps trying.")
    if not progress.ready:
        if progress.waiting:
            click.echo(f"Memories that {progress.wanted or progress.active} has yet to embed: {progress.waiting:,}.")
        click.echo("The model works in the background." if progress.waiting else f"{progress.wanted} is loading.")
        if not url:
            embed_in_background(directory(data))


def _switch(database: Database, model: str, **settings: str) -> None:
    """Choose a model, and name the indexes whose vectors may be from the previous one."""
    from memoradb.memory.operations.embedding import embedder

    before = database.memory.run(embedder, {}).wanted
    choose(database, model, **settings)
    if before and database.memory.run(embedder, {}).wanted not in (before, None):
        for (name,) in database.execute(_OWN_INDEXES):
            click.echo(f"If ai.embedding() made the vectors in the index `{name}`, set them again with the new model.")


def choose(database: Database, model: str, **settings: str) -> None:
    """Download and try a model, and make it the store's choice. The holder of the store embeds with it."""
    from memoradb.memory.embed.models import Model, pinned
    from memoradb.memory.operations.embedding import reembed

    if model == "none":
        database.memory.run(reembed, {"model": model})
        return
    choice = pinned(Choice(SHORT_NAMES.get(model.lower(), model), **settings))
    Model(choice).embed_many(["Does the model work?"])
    database.memory.run(reembed, msgspec.structs.asdict(choice))


def embed_in_background(store: str) -> None:
    """See that a process holds the store after this one has ended, since only a holder embeds."""
    from memoradb.assistants.hook.command import start_background

    start_background(os.path.abspath(store), b"")


def _awaited(database: Database, until_ready: bool) -> Progress:
    """Wait until the model has loaded or fails, and with ``until_ready`` until it has embedded all memories."""
    from rich.console import Console

    from memoradb.memory.operations.embedding import embedder

    deadline = monotonic() + LOADING_SECONDS
    with Console(stderr=True).status("Loading the model") as status:
        while not (progress := database.memory.run(embedder, {})).ready and not progress.error:
            if not until_ready and (progress.waiting or monotonic() > deadline):
                break
            if progress.waiting:
                status.update(f"Memories to embed: {progress.waiting:,}")
            time.sleep(0.1)
    return progress
