"""Generate the reference page of the command line."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

import click

from memoradb.cli.groups import SHOWS_ALL
from memoradb.cli.main import commands

TARGET = ("--data", "--url", "--token", "--token-file", "--user", "--ca-file")
INTRODUCTION = """# Commands

This is each command's help. [Memory in the terminal](../memory/terminal.md) shows the everyday ones at work.
A command marked "Takes a store or server" has these options too:"""
COMMON = """## Common options

Several commands have these options with the same meaning. Those commands only name them."""
COMMON_FROM = 3
"""The number of commands from which an option with the same help is described once."""

HelpLine = tuple[str, str]
"""An option's spelling and its description."""


def commands_page(note: str) -> str:
    # Click caches each command's help option, so a context without the group's settings would lose `-h` for good.
    settings = commands.context_settings
    root = click.Context(commands, info_name="memoradb", terminal_width=100, max_content_width=100, **settings)
    root.meta[SHOWS_ALL] = True
    contexts = list(_walk(root))
    target = [option.get_help_record(root) for option in commands.commands["query"].params if option.opts[0] in TARGET]
    common = _common_lines(contexts)
    parts = [note, INTRODUCTION, _listing(root, target), COMMON, _listing(root, sorted(common))]
    for context in contexts:
        parts += _section(context, common)
    return "\n\n".join(parts) + "\n"


def _walk(context: click.Context) -> Iterator[click.Context]:
    yield context
    command = context.command
    if isinstance(command, click.Group):
        for name in command.list_commands(context):
            yield from _walk(click.Context(command.get_command(context, name), context, name))


def _takes_target(command: click.Command) -> bool:
    return set(TARGET) <= {option.opts[0] for option in command.params}


def _help_lines(context: click.Context) -> list[HelpLine]:
    """Return the lines of a command's options, without those that choose its store or server."""
    left_out = TARGET if _takes_target(context.command) else ()
    lines = []
    for option in context.command.params:
        if isinstance(option, click.Option) and option.opts[0] not in left_out:
            lines.append(option.get_help_record(context))
    return list(filter(None, lines))


def _common_lines(contexts: list[click.Context]) -> set[HelpLine]:
    """Choose the most frequent description of each spelling, so that a spelling alone is unambiguous."""
    counts = Counter(line for context in contexts for line in _help_lines(context))
    descriptions: dict[str, str] = {}
    for (spelling, description), count in counts.most_common():
        if count >= COMMON_FROM:
            descriptions.setdefault(spelling, description)
    return set(descriptions.items())


def _listing(context: click.Context, lines: list[HelpLine]) -> str:
    formatter = context.make_formatter()
    formatter.write_dl(lines)
    return f"```text\n{formatter.getvalue()}```"


def _section(context: click.Context, common: set[HelpLine]) -> Iterator[str]:
    command = context.command
    formatter = context.make_formatter()
    command.format_usage(context, formatter)
    command.format_help_text(context, formatter)
    lines = _help_lines(context)
    if own := [line for line in lines if line not in common]:
        with formatter.section("Options"):
            formatter.write_dl(own)
    if isinstance(command, click.Group):
        command.format_commands(context, formatter)
    level = "###" if context.command_path.count(" ") > 1 else "##"
    yield f"{level} {context.command_path}\n\n```text\n{formatter.getvalue()}```"
    if named := [f"`{line[0]}`" for line in lines if line in common]:
        yield f"[Common options](#common-options): {', '.join(named)}."
    if _takes_target(command):
        yield "Takes a store or server."
