"""The questions of ``memoradb install``. None of them changes anything.

Enter keeps what is in force. The exceptions are capture on a first run and the embedding model, without which the
memory hardly works. What costs money, widens an assistant's rights or reads further files takes a yes.
"""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Final

import click

from memoradb.assistants.install.choices import Choices
from memoradb.assistants.install.language import proposed_model
from memoradb.assistants.installed import known_clients
from memoradb.clients.setup.client import Client
from memoradb.clients.setup.files import shown
from memoradb.core.extras import has_embed_extra
from memoradb.core.host.capture_scope import Scope
from memoradb.core.text.printable import printable
from memoradb.exchange import history
from memoradb.memory.transfer.assistant_homes import Homes

from .install_store import LEARNERS, LEARNING_REQUESTS, Learner, Store

FOLDERS_MAX: Final = 10
"""The folders of the latest sessions whose commits are offered."""
CAPTURE: Final = """\
Capture stores what you type and the assistant's answers, so that later sessions know them.
Without it, only what an assistant chooses to store is remembered."""
MODELS: Final = """\
Without a model, recall needs a word that the question and the memory share.
These models find by meaning too, and run on this machine:
  english       the better one for English; downloads 90 MB from huggingface.co, once
  multilingual  for 50 languages; downloads 480 MB
  none          downloads nothing"""


class Questions:
    """Asks the person at the terminal. If there is none, or in a dry run, each answer is that of Enter."""

    def __init__(self, yes: bool, dry_run: bool) -> None:
        self._yes = yes
        self.is_asking = not (yes or dry_run) and has_terminal()

    def capture(self, with_hook: list[str], before: dict[str, Choices]) -> dict[str, bool]:
        """Return whether each of some clients captures. One that is left out stays as it is, or off if it is new."""
        if self._yes or not with_hook:
            return {}
        known = known_clients()
        kept = {name: before[name].captures for name in with_hook if name in before}
        # A new client follows the others.
        earlier = list(kept.values()) or [before[name].captures for name in before if known[name].has_hook]
        is_usual = any(earlier) or not earlier
        is_wanted = self._ask(CAPTURE, f"Capture your sessions in {', '.join(with_hook)}?", default=is_usual)
        if is_wanted and is_usual:
            return {name: kept.get(name, True) for name in with_hook}
        return dict.fromkeys(with_hook, is_wanted)

    def permissions(self, chosen: dict[str, Client]) -> list[str]:
        """Return the clients that are newly allowed to call the tools."""
        asking = [name for name, client in chosen.items() if client.lacks_permission]
        why = "An assistant that must ask before each call stores little, and nothing when it runs unattended."
        question = f"Let {', '.join(asking)} store, recall, correct and remove memories without asking?"
        return asking if asking and self._ask(why, question) else []

    def imports(self, sources: list[Path]) -> bool:
        """Return whether to import the history."""
        where = f"Earlier sessions, memory files or commits are in {', '.join(map(shown, sources))}."
        return bool(sources) and self._ask(where, "Import them, each into its project?")

    def follow(self, store: Store) -> bool:
        """Return whether the assistants' own files are followed."""
        if store.is_read_only:
            return False
        homes = [shown(home) for home in Homes.here() if home.is_dir()]
        where = f"Assistants keep instructions and memories of their own in {', '.join(homes)}."
        question = "Read those files whenever they change, so that all assistants know them?"
        return bool(homes) and self._ask(where, question)

    def learner(self, store: Store) -> Learner | None:
        """Return the assistant that is newly chosen to learn rules."""
        learner = next((learner for learner in LEARNERS if learner.command), None)
        if not (self.is_asking and learner and store.is_local) or store.models.language:
            return None
        cost = (
            f"{learner.title} can turn your preferences into rules, in the background. It is sent the prompts\n"
            f"that you typed in any assistant. That costs one request for every 30 to 60 prompts, at most "
            f"{LEARNING_REQUESTS} a day,\nfrom your own plan or account."
        )
        return learner if self._ask(cost, f"Let {learner.title} learn your rules?") else None

    def model(self, store: Store) -> str | None:
        """Return the embedding model that is newly chosen."""
        if not (self.is_asking and store.is_local and has_embed_extra()) or store.models.embedding:
            return None
        click.echo(f"\n{MODELS}")
        model = click.prompt("Model", proposed_model(), type=click.Choice(["english", "multilingual", "none"]))
        click.echo()
        return None if model == "none" else model

    def confirm(self, default: bool) -> None:
        """End the command unless the listed files may be changed."""
        if self._yes:
            return
        sys.stdout.flush()  # in a pipe, the plan would otherwise follow the refusal
        if not self.is_asking:
            raise click.ClickException("Nothing was changed: there is no terminal to ask on. Pass --yes to go ahead.")
        click.confirm("Change these files? (--dry-run shows how.)", default, abort=True)

    def _ask(self, explanation: str, question: str, default: bool = False) -> bool:
        if not self.is_asking:
            return default
        click.echo(printable(explanation))
        answer = click.confirm(printable(question), default)
        click.echo()
        return answer


def has_terminal() -> bool:
    """Return whether somebody can answer."""
    return sys.stdin.isatty()


def history_sources(scope: Scope) -> list[Path]:
    """Return the assistants' sessions and memory files, and the commits of the repositories in use."""
    from memoradb.exchange.commits import history_of  # loads the importer

    folders = (folder for folder in (Path(), *history.latest_folders(FOLDERS_MAX)) if scope.has(str(folder)))
    return [*history.found(), *dict.fromkeys(filter(None, map(history_of, folders)))]
