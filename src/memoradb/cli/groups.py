"""Help that shows the everyday commands and options first, and a group that knows the words that people try."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING, Any, ClassVar, Final

import click

from .contents import ADVICE

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem

SHOWS_ALL: Final = "memoradb.shows_all"
"""The key in a context's ``meta`` that is set while ``--help-all`` is answered."""


def _show_all(ctx: click.Context, param: click.Parameter, is_given: bool) -> None:
    if is_given and not ctx.resilient_parsing:
        ctx.meta[SHOWS_ALL] = True
        click.echo(ctx.get_help(), color=ctx.color)
        ctx.exit()


def _help_all_option(help: str) -> click.Option:
    return click.Option(["--help-all"], is_flag=True, is_eager=True, expose_value=False, callback=_show_all, help=help)


class BriefCommand(click.Command):
    """A command whose ``--help`` has only its everyday options, and ``--help-all`` the rest."""

    def __init__(self, name: str, command: click.Command, everyday: Collection[str]) -> None:
        options = [*command.params, _help_all_option("Show all options and exit.")]
        super().__init__(name, callback=command.callback, params=options, help=command.help)
        self._everyday = {*everyday, "data", "help_all"}

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        if ctx.meta.get(SHOWS_ALL):
            return super().format_options(ctx, formatter)
        records = (option.get_help_record(ctx) for option in self.params if option.name in self._everyday)
        with formatter.section("Options"):
            formatter.write_dl([record for record in records if record])


class SectionedGroup(click.Group):
    """Subclasses name their sections and aliases."""

    sections: ClassVar[Mapping[str, Mapping[str, str]]]
    """For each heading, its commands with their summaries. Listing them therefore imports no command."""
    others: ClassVar[str]
    """What the sections after the first one hold."""
    aliases: ClassVar[Mapping[str, str]]
    """The words that each alias stands for."""

    def __init__(self, *arguments: Any, **settings: Any) -> None:
        super().__init__(*arguments, **settings)
        self.params.append(_help_all_option("Show all commands and exit."))

    def list_commands(self, ctx: click.Context) -> list[str]:
        return [name for section in self.sections.values() for name in section]

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        headings = list(self.sections)
        shown = headings if ctx.meta.get(SHOWS_ALL) else headings[:1]
        width = max(len(name) for heading in shown for name in self.sections[heading])
        for heading in shown:
            with formatter.section(heading):
                formatter.write_dl([(name.ljust(width), summary) for name, summary in self.sections[heading].items()])
        if shown != headings:
            formatter.write_paragraph()
            formatter.write_text(f"`{ctx.command_path} --help-all` also lists {self.others}.")

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem]:
        from click.shell_completion import CompletionItem

        listed = (pair for section in self.sections.values() for pair in section.items())
        found = [CompletionItem(name, help=summary) for name, summary in listed if name.startswith(incomplete)]
        return found + click.Command.shell_complete(self, ctx, incomplete)

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        word, *others = args
        if word == "help":
            if not (others or ctx.resilient_parsing):
                click.echo(ctx.get_help())
                ctx.exit()
            return self.resolve_command(ctx, [*others, "--help"])
        if word in self.aliases:
            args = [*self.aliases[word].split(), *others]
        elif not (ctx.resilient_parsing or word.startswith("-") or self.get_command(ctx, word)):
            advice = ADVICE.get(word) or self.suggestion(ctx, word)
            ctx.fail(f"No such command {word!r}. {advice}".strip())
        return super().resolve_command(ctx, args)

    def suggestion(self, ctx: click.Context, word: str) -> str:
        """Return advice for a word that is no command."""
        from memoradb.memql.syntax.suggest import did_you_mean

        return did_you_mean(word, [*self.list_commands(ctx), *self.aliases]) or ""
