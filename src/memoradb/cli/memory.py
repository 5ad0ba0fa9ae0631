"""``memoradb memory NAME``: one subcommand per memory operation, generated from its declaration."""

from __future__ import annotations

import sys
from importlib import import_module
from typing import TYPE_CHECKING, Any, Final, get_args, get_origin

import click
import msgspec

from .options import format_option, target_options

if TYPE_CHECKING:
    from memoradb.memory.operation import Operation, Parameter

WRITTEN: Final[dict[str, str]] = {
    "hook": ".memory_hook",
    "reembed": ".reembed",
    "edit": ".memory_edit",
    "review": ".memory_review",
    "import": ".memory_import",
    "export": ".memory_export",
}
"""The module of each subcommand that is not generated. It defines ``command``."""
PIPED: Final = {"store": "content", "recall": "question"}
"""The argument that an operation reads from standard input if it is omitted or ``-``."""


class _Operations(click.Group):
    """A command group that imports the operations on first use."""

    def list_commands(self, ctx: click.Context) -> list[str]:
        from memoradb.memory.memory import OPERATIONS

        return list({**OPERATIONS, **WRITTEN})

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name in WRITTEN:
            return import_module(WRITTEN[cmd_name], __package__).command
        from memoradb.memory.memory import OPERATIONS

        operation = OPERATIONS.get(cmd_name)
        return None if operation is None else command_of(operation)


@click.command(cls=_Operations)
def memory() -> None:
    """Store, search and update memories.

    \b
    Examples:
      memoradb memory store "Ada moved to Lisbon" --about Ada
      memoradb memory recall "Where does Ada live?"
    """  # noqa: D301 - click wants the backspace character itself


def command_of(operation: Operation[..., Any]) -> click.Command:
    """Build the subcommand for an operation."""

    def run(data: str | None, url: str | None, token: str | None, form: str, **given: Any) -> None:
        from .memory_output import VIEWS, say_undo
        from .output import show
        from .target import opened

        inputs = {name: value for name, value in given.items() if value not in (None, ())}
        with opened(data, url, token) as database:
            if operation.stages and (chosen := getattr(database, "chosen_models", None)):
                chosen.catch_up(seconds=10)  # this process has only just opened the store, and searches once
            result = database.execute(operation.statement, operation.statement_parameters(inputs))
            if form == "table" and operation.name in VIEWS:
                VIEWS[operation.name](operation.answer(result.to_dicts()))
            else:
                show(result, form, hide_empty=True)
            if operation.writes and form == "table" and result.summary.transaction:
                say_undo(result.summary.transaction)

    options = [_parameter(parameter) for parameter in operation.parameters]
    help = operation.description
    if piped := PIPED.get(operation.name):
        options[0] = click.Argument([piped], required=False, callback=_text_or_input)
        help += f"\n\nIf {piped.upper()} is omitted or -, it is read from standard input."
    made = click.Command(operation.name, callback=run, help=help, params=options)
    return target_options(format_option(made))


def _text_or_input(ctx: click.Context, param: click.Parameter, text: str | None) -> str | None:
    if ctx.resilient_parsing or text not in (None, "-"):
        return text
    if text is None and sys.stdin.isatty():
        raise click.MissingParameter(ctx=ctx, param=param)
    try:
        return sys.stdin.buffer.read().decode("utf-8-sig").rstrip("\r\n")
    except UnicodeDecodeError as error:
        raise click.UsageError(f"Standard input is not UTF-8: {error}.") from None


def _parameter(parameter: Parameter) -> click.Parameter:
    """Map a positional parameter to an argument, and a keyword-only parameter to an option."""
    from memoradb.core.temporal import DateTime
    from memoradb.memory.fields import Choice, Level, plain, record_of

    kind, _ = plain(parameter.type)
    is_list = get_origin(kind) is list
    if is_list:
        kind, _ = plain(get_args(kind)[0])
    accepted: click.ParamType = click.STRING
    if isinstance(kind, type) and issubclass(kind, (Choice, Level)):
        accepted = click.Choice(kind.NAMES, case_sensitive=False)
    elif kind in (int, float):
        accepted = click.INT if kind is int else click.FLOAT
    elif kind is not DateTime and (get_origin(kind) is dict or record_of(kind) is not None):
        accepted = _Json()
    if not parameter.is_option:
        count = -1 if is_list else 1
        return click.Argument([parameter.name], type=accepted, required=parameter.is_required, nargs=count)
    flag = parameter.name.replace("_", "-")
    if kind is bool:
        return click.Option([f"--{flag}/--no-{flag}"], default=None, help=parameter.description)
    more = " May be repeated." if is_list else ""
    return click.Option([f"--{flag}"], type=accepted, multiple=is_list, help=parameter.description + more)


class _Json(click.ParamType):
    """A parameter type that parses a JSON object."""

    name = "json"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        try:
            return msgspec.json.decode(value, type=dict[str, Any])
        except msgspec.MsgspecError as error:
            self.fail(f"{value!r} is not a JSON object: {error}", param, ctx)
