"""``memoradb memory model`` and ``distil``: choose a store's language model, and follow its work."""

from __future__ import annotations

import os
import shlex
import shutil
import time
from typing import TYPE_CHECKING, Any

import click
import msgspec

from memoradb.core.errors import ArgumentError, ConfigurationError
from memoradb.core.host.own_store import directory
from memoradb.memory.distilling.settings import Task, allow_command

from .memory_output import say, show_distilling
from .options import target_options
from .target import opened

if TYPE_CHECKING:
    from memoradb.memory.operations.distilling import Distilling

_format = click.option(
    "--format", "form", type=click.Choice(["text", "json"]), default="text", help="The form of the report."
)


def _words(ctx: click.Context, param: click.Parameter, text: str | None) -> list[str] | None:
    """Split a command. Paths become absolute, since it runs in another folder, and perhaps with another PATH."""
    if text is None:
        return None
    try:
        name, *arguments = shlex.split(text.replace("\\", "\\\\") if os.name == "nt" else text)
    except ValueError:
        raise click.BadParameter("It is a program and its arguments, such as 'claude -p'.") from None
    if not (program := shutil.which(os.path.expanduser(name))):
        if os.path.dirname(name) and os.path.isfile(os.path.expanduser(name)):
            raise click.BadParameter(
                f"{name!r} is not executable. Run `chmod +x` on it, or name its interpreter first."
            )
        raise click.BadParameter(f"There is no program {name!r}.")
    if {"|", "&&", ">", "<", ";"}.intersection(arguments):
        raise click.BadParameter("It runs without a shell. Put it into a script, or after `sh -c` in quotes.")
    paths = map(os.path.expanduser, arguments)
    return [os.path.abspath(program), *(os.path.abspath(one) if os.path.isfile(one) else one for one in paths)]


@click.command("model")
@click.argument("model", default="")
@click.option("--endpoint", default="", metavar="ADDRESS", help="An OpenAI-compatible server that runs MODEL.")
@click.option("--command", callback=_words, help="A program that reads a prompt and prints the answer.")
@click.option("--requests", type=click.IntRange(0), metavar="N", help="The most requests a day; by default 100.")
@click.option("--context", type=int, metavar="TOKENS", help="By default 4096 at a local address, and else 32000.")
@click.option("--task", "tasks", type=click.Choice(Task.NAMES), multiple=True, help="Only this task; may be repeated.")
@click.option("--since", metavar="TIME", help="Leave earlier messages alone; such as `now` or 2026-03-01.")
@click.option("--machine", "machines", multiple=True, help="Also distil this syncing machine's sessions; repeatable.")
@_format
@target_options
def model(model: str, form: str, data: str | None, url: str | None, token: str | None, **given: Any) -> None:
    """Choose a language model that distils sessions into facts, or show its work.

    MODEL is a name at --endpoint, `none` to stop, or `status`, which is the default without options. As the command,
    Claude Code and Codex are run without any tools.

    \b
    Examples:
      memoradb memory model qwen3:8b --endpoint http://localhost:11434/v1
      memoradb memory model --command 'claude -p --model haiku'
      memoradb memory model status
    """  # noqa: D301 - click wants the backspace character itself
    given = {name: value for name, value in given.items() if value not in (None, "", ())}
    chooses = bool(given) or model not in ("", "status")
    if chooses and url:
        raise click.UsageError("Choose a model with --data on the server's machine, or `serve --distilling-model`.")
    if chooses and (model != "none" or given):
        try_model(model, given.get("endpoint", ""), given.get("command"))
    with opened(data, url, token, creates=chooses) as database:
        if "command" in given:
            allow_command(directory(data), given["command"])
        if chooses:
            database.memory.model(model, **given)
        _show(status := database.memory.distilling(), form)
    if chooses and status.waiting + status.unfinished and form == "text":
        say("The model works while an assistant or a server has the store open. `memoradb memory distil` starts now.")


def try_model(model: str, endpoint: str, command: list[str] | None) -> None:
    """Raise an error unless the model answers a request for facts with the JSON that it asks for."""
    from memoradb.memory.distilling import answers, models, prompts
    from memoradb.memory.operations.distilling import new_settings

    said = {"number": 1, "day": "Monday 2026-03-02", "speaker": "user", "text": "My shop opens at nine."}
    ask = models.model_of(new_settings(model, endpoint, command, None))
    text = ask(prompts.for_facts([prompts.line(said)], [])).text
    try:
        answers.proposals(text, {})
    except ArgumentError:
        raise ConfigurationError(
            f"The model was not chosen: its answer to a test question was {answers.cleaned(text)[:200]!r}.",
            hint='It must answer with JSON of the form {"memories": [...]}, as the prompt describes.',
        ) from None


@click.command("distil")
@_format
@target_options
def distil(form: str, data: str | None, url: str | None, token: str | None) -> None:
    """Distil all sessions now, and wait for the model.

    The exit status is 1 if something is left: the model fails, or the day's requests are used up.
    """
    from rich.console import Console

    with opened(data, url, token, creates=False) as database, Console(stderr=True).status("Distilling") as progress:
        database.memory.distil()
        pause = 0.1
        while (status := database.memory.distilling()).busy:
            progress.update(f"Waiting for the model: {status.waiting:,}")
            time.sleep(pause := min(2.0, pause * 1.5))
    _show(status, form)
    raise SystemExit(1 if status.waiting or status.set_aside else 0)


def _show(status: Distilling, form: str) -> None:
    if form == "json":
        click.echo(msgspec.json.encode(status, enc_hook=str))
    else:
        show_distilling(status)
