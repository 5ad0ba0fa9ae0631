"""``memoradb memory reembed``: choose the embedding model of a store, and follow the switch to it."""

from __future__ import annotations

import os
import time

import click
import msgspec

from memoradb.memory.embed.choice import SHORT_NAMES, Choice
from memoradb.sharing.store import directory

from .options import target_options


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
    embedded. Without MODEL, finish an interrupted run and show the model in use.
    """
    from rich.console import Console

    from memoradb.memory.embed.models import Model, pinned
    from memoradb.memory.operations.embedding import embedder, reembed

    from .target import opened

    if not model and any(settings.values()):
        raise click.UsageError("Name the MODEL.")
    if model and url:
        raise click.UsageError("Choose a model with --data on the server's machine, or `serve --embedding-model`.")
    with opened(data, url, token, creates=bool(model)) as database:
        if model == "none":
            database.memory.run(reembed, {"model": model})
        elif model:
            choice = pinned(Choice(SHORT_NAMES.get(model, model), **settings))
            Model(choice).embed_many(["Does the model work?"])
            database.memory.run(reembed, msgspec.structs.asdict(choice))
        with Console(stderr=True).status("Loading the model") as status:
            while not (progress := database.memory.run(embedder, {})).ready and not progress.error:
                if progress.waiting:
                    status.update(f"Memories to embed: {progress.waiting:,}")
                time.sleep(0.1)
        click.echo(f"Recall uses {progress.active or 'words alone'}.")
        if progress.skipped:
            click.echo(f"Memories that the model fails on, and that are found by their words: {progress.skipped:,}")
        if progress.error:
            raise click.ClickException(f"{progress.error}\nThe process that holds the store keeps trying.")


def has_model(data: str | None) -> bool:
    """Return whether a store has chosen a model."""
    from memoradb.memory.operations.embedding import embedder

    from .target import opened

    if not os.path.exists(directory(data, make=False)):
        return False
    with opened(data, None, None) as database:
        progress = database.memory.run(embedder, {})
    return bool(progress.wanted or progress.active)
