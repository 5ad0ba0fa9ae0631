"""The MemQL shell. Statements end with a semicolon and may span lines; the shell continues after errors."""

from __future__ import annotations

import re
import shutil
import sys
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import click

from memoradb.core.errors import MemoraDBError
from memoradb.core.printable import printable
from memoradb.memql.syntax.completion import Names, read_names
from memoradb.memql.syntax.script import split_script

from .output import show_notes, table_of
from .target import parse_parameters

if TYPE_CHECKING:
    from .target import Target

HELP = """\
A statement ends with a semicolon and may span several lines.
Tab completes, Ctrl-R searches the history, and Ctrl-C discards the current input.
  :help                show this help
  :schema              show the labels, relationship types, properties and indexes
  :pager on|off        page results that are longer than the screen, with $PAGER
  :param NAME VALUE    set the parameter $NAME to a JSON value (anything else is a string)
  :params              show the parameters
  :clear               remove all parameters
  :begin               open a transaction: statements take effect together, at :commit
  :commit              make the transaction's changes durable
  :rollback            discard the transaction's changes
  :quit                exit the shell (or press Ctrl-D)"""


class Shell:
    """A shell session that reads from a terminal or a piped script."""

    def __init__(self, target: Target, *, interactive: bool) -> None:
        self._target = target
        self._interactive = self._pages = interactive
        self._parameters: dict[str, Any] = {}
        self._transaction: Any = None
        self.failed = False

    def run(self) -> None:
        """Execute statements and commands from standard input until EOF or ``:quit``."""
        read = self._editor() if self._interactive and sys.stdout.isatty() else _read_line
        pending: str | None = ""
        while pending is not None:
            try:
                pending = self._take(pending, read(self._prompt(pending)))
            except EOFError:
                break
            except KeyboardInterrupt:
                pending = ""
        if pending and not self._interactive:
            self._guarded(self._execute, pending)
        if self._transaction is not None:
            self._transaction.rollback()
            print("The open transaction was rolled back.", file=sys.stderr)

    def _take(self, pending: str, text: str) -> str | None:
        """Run what ``text`` completes. Return the unfinished rest, or None to quit."""
        for line in text.split("\n"):
            if not pending and (command := _command_in(line)):
                if command.split()[0] in (":quit", ":exit", ":q"):
                    return None
                self._guarded(self._command, command)
                continue
            statements, pending = _continued(pending, line)
            for statement in statements:
                self._guarded(self._execute, statement)
        return pending

    def _editor(self) -> Callable[[str], str]:
        from .editor import Completions, editor

        return editor(Completions(re.findall(r"(?m)^  (:\w+)", HELP), self._names), _is_complete).prompt

    def _names(self) -> Names:
        try:
            return read_names(self._runner.execute, list(self._parameters))
        except MemoraDBError:  # the next statement will report it
            return Names()

    @property
    def _runner(self) -> Target:
        return self._target if self._transaction is None else self._transaction

    def _print(self, text: str) -> None:
        if self._pages and text.count("\n") + 2 > shutil.get_terminal_size().lines:
            click.echo_via_pager(text)
        else:
            print(text)

    def _prompt(self, pending: str) -> str:
        if not self._interactive:
            return ""
        if pending:
            return "  ...> "
        return "memql*> " if self._transaction is not None else "memql> "

    def _guarded(self, act: Any, text: str) -> None:
        try:
            act(text)
        except MemoraDBError as error:
            self.failed = True
            print(error, file=sys.stderr)
        except click.UsageError as error:
            self.failed = True
            print(printable(error.message), file=sys.stderr)
        except KeyboardInterrupt:
            self.failed = True
            print("Cancelled.", file=sys.stderr)

    def _execute(self, statement: str) -> None:
        result = self._runner.execute(statement, self._parameters)
        show_notes(result)
        self._print(table_of(result))

    def _command(self, line: str) -> None:
        word, *rest = line.split(maxsplit=2)
        match word, rest:
            case ":help", []:
                print(HELP)
            case ":schema", []:
                self._print(printable("\n".join(self._runner.execute("CALL db.schema.outline()").column("line"))))
            case ":pager", [("on" | "off") as switch]:
                self._pages = switch == "on"
            case ":param", [name, value]:
                self._parameters |= parse_parameters((f"{name}={value}",))
            case ":params", []:
                for name, value in self._parameters.items():
                    print(printable(f"${name} = {value!r}"))
            case ":clear", []:
                self._parameters.clear()
            case ":begin", []:
                if self._transaction is not None:
                    raise click.UsageError("A transaction is open already: :commit or :rollback it first.")
                self._transaction = self._target.begin()
            case ((":commit" | ":rollback"), []):
                self._end(word)
            case _:
                raise click.UsageError(f"`{line}` is no command of the shell; :help lists them.")

    def _end(self, word: str) -> None:
        if self._transaction is None:
            raise click.UsageError("No transaction is open: :begin opens one.")
        transaction, self._transaction = self._transaction, None
        if word == ":commit":
            transaction.commit()
        else:
            transaction.rollback()


def _command_in(line: str) -> str | None:
    """Return the shell command that a line holds, if any. Those for leaving and for help need no colon."""
    line = line.strip()
    if (word := line.rstrip(";").lower()) in ("help", "quit", "exit"):
        return f":{word}"
    if not line.startswith(":"):
        return None
    return line if line.startswith(":param ") else line.rstrip(";")


def _continued(pending: str, line: str) -> tuple[list[str], str]:
    """Add a line to an unfinished statement. Return the finished ones, and the rest unless it is only a comment."""
    text = f"{pending}\n{line}" if pending else line
    statements, rest = split_script(text)
    # Trailing blanks may be inside a string.
    return statements, "" if re.fullmatch(r"(//.*)?", rest) else rest + text[len(text.rstrip()) :]


def _is_complete(text: str) -> bool:
    pending = ""
    for line in text.split("\n"):
        if pending or not _command_in(line):
            _, pending = _continued(pending, line)
    return not pending


def _read_line(prompt: str) -> str:
    """Read like ``input``, which would drop the exception of a signal that arrives while it flushes the output."""
    sys.stderr.flush()
    print(prompt, end="", flush=True)
    if not (line := sys.stdin.readline()):
        raise EOFError
    return line.removesuffix("\n")


def run_shell(target: Target, name: str) -> bool:
    """Run the shell on standard input. Return False if a non-interactive script had an error."""
    interactive = sys.stdin.isatty()
    if interactive:
        print(printable(f"MemoraDB on {name}. A statement ends with a semicolon; :help for help."))
    shell = Shell(target, interactive=interactive)
    shell.run()
    return interactive or not shell.failed
