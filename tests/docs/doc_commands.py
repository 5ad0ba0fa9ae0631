"""Generate the reference page of the command line."""

from __future__ import annotations

from collections.abc import Iterator

import click

from memoradb.cli.groups import SHOWS_ALL
from memoradb.cli.main import commands

SHARED = ("--data", "--url", "--token", "--token-file", "--user", "--ca-file")
INTRODUCTION = """# Commands

This is each command's full help. [Memory in the terminal](../memory/terminal.md) shows the everyday ones at work.
A command marked "Takes a store or server" has these options too:"""


def commands_page(note: str) -> str:
    # Click caches each command's help option, so a context without the group's settings would lose `-h` for good.
    settings = commands.context_settings
    root = click.Context(commands, info_name="memoradb", terminal_width=100, max_content_width=100, **settings)
    root.meta[SHOWS_ALL] = True
    query = commands.commands["query"]
    formatter = root.make_formatter()
    formatter.write_dl([one.get_help_record(root) for one in query.params if one.opts[0] in SHARED])
    return "\n\n".join([note, INTRODUCTION, f"```text\n{formatter.getvalue()}```", *_sections(root)]) + "\n"


def _sections(context: click.Context) -> Iterator[str]:
    command, formatter = context.command, context.make_formatter()
    is_shared = set(SHARED) <= {one.opts[0] for one in command.params}
    command.format_usage(context, formatter)
    command.format_help_text(context, formatter)
    own = (one for one in command.params if isinstance(one, click.Option) and not (is_shared and one.opts[0] in SHARED))
    if records := [record for one in own if (record := one.get_help_record(context))]:
        with formatter.section("Options"):
            formatter.write_dl(records)
    if isinstance(command, click.Group):
        command.format_commands(context, formatter)
    level = "###" if context.command_path.count(" ") > 1 else "##"
    yield f"{level} {context.command_path}\n\n```text\n{formatter.getvalue()}```"
    if is_shared:
        yield "Takes a store or server."
    if isinstance(command, click.Group):
        for name in command.list_commands(context):
            yield from _sections(click.Context(command.get_command(context, name), context, name))
