"""A command group whose help has sections, and which knows the words that people try first."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, ClassVar, Final

import click

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem

_DELETING: Final = ("delete", "remove", "rm", "del")
"""These run nothing: only the user knows whether the memory should be recoverable."""
_HOW_TO_DELETE: Final = """There are two ways to delete a memory:
  memoradb memory forget ID   stops recalling it, and can be undone
  memoradb memory erase ID    removes it for good, after asking
`memoradb memory recall WORDS` shows the ID."""


class SectionedGroup(click.Group):
    """Subclasses name their sections and aliases."""

    sections: ClassVar[Mapping[str, Mapping[str, str]]]
    """For each heading, its commands with their summaries. Listing them therefore imports no command."""
    aliases: ClassVar[Mapping[str, str]]
    """The words that each alias stands for."""

    def list_commands(self, ctx: click.Context) -> list[str]:
        return [name for section in self.sections.values() for name in section]

    def format_commands(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        width = max(map(len, self.list_commands(ctx)))
        for heading, section in self.sections.items():
            with formatter.section(heading):
                formatter.write_dl([(name.ljust(width), summary) for name, summary in section.items()])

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
            advice = _HOW_TO_DELETE if word in _DELETING else self.suggestion(ctx, word)
            ctx.fail(f"No such command {word!r}. {advice}".strip())
        return super().resolve_command(ctx, args)

    def suggestion(self, ctx: click.Context, word: str) -> str:
        """Return advice for a word that is no command."""
        from memoradb.memql.syntax.suggest import did_you_mean

        return did_you_mean(word, [*self.list_commands(ctx), *self.aliases]) or ""
