"""The MemQL shell, which runs typed or piped statements and commands.

A *block* is what stands between ``:begin`` and ``:commit`` or ``:rollback``. An error ends a script, and rolls its
block back. With ``--keep-going``, only the rest of the block is skipped. An error in a single typed statement leaves
the transaction open, since the user sees it before deciding to commit.
"""

from __future__ import annotations

import re
import shutil
import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import click

from memoradb.core.errors import ConnectionLost, MemoraDBError, OutcomeUnknown, StorageError
from memoradb.core.text.printable import printable
from memoradb.core.text.text_files import Undecodable
from memoradb.memql.syntax.completion import Names, read_names

from .batch_progress import batch_progress
from .output import show_notes, table_of
from .shell_input import Command, InputReader, Item, Statement, Unfinished, is_complete
from .shell_parameters import LINES_BEFORE_EXPRESSION, evaluate, parse_assignment
from .text_input import piped_lines

if TYPE_CHECKING:
    from memoradb.database import Transaction

    from .target import Target

_MAY_HAVE_COMMITTED: Final = (ConnectionLost, OutcomeUnknown, StorageError)
"""The errors of a commit that do not prove a rollback."""

HELP = """\
A statement ends with a semicolon and may span several lines.
Tab completes, Ctrl-R searches the history, and Ctrl-C discards the current input.
  :help                show this help
  :schema              show the labels, relationship types, properties and indexes
  :pager on|off        page results that are longer than the screen, with $PAGER
  :param NAME => EXPR  set the parameter $NAME to the value of an expression
  :param {NAME: EXPR}  set a parameter for each entry of a map
  :param NAME VALUE    set the parameter $NAME to JSON, a 'string', or else the rest of the line
  :params              show the parameters
  :clear               remove all parameters
  :begin               open a transaction: statements take effect together, at :commit
  :commit              make the transaction's changes durable
  :rollback            discard the transaction's changes
  :auto STATEMENT      run the statement; the prefix is accepted for scripts from Neo4j Browser
  :quit                exit the shell (or press Ctrl-D)"""


class Shell:
    """A shell session that reads from a terminal or a piped script."""

    def __init__(self, target: Target, *, interactive: bool, fail_fast: bool | None = None) -> None:
        self._target = target
        self._interactive = self._pages = interactive
        self._fail_fast = not interactive if fail_fast is None else fail_fast
        """Whether an error ends the session."""
        self._keeps_going = fail_fast is False
        self._parameters: dict[str, Any] = {}
        self._block_line: int | None = None
        """The line of the current block's ``:begin``, or None outside a block."""
        self._transaction: Transaction | None = None
        """The current block's transaction. A block that has failed has none."""
        self._notes_shown: set[str] = set()
        """The descriptions of a script's notifications, each of which is printed once."""
        self._has_stopped = False
        self.failed = False

    def run(self) -> None:
        """Execute statements and commands from standard input until EOF or ``:quit``."""
        if self._interactive:
            read = self._editor() if sys.stdout.isatty() else _read_line
        else:
            read = partial(_next_line, piped_lines())
        reader = InputReader()
        while not self._has_stopped:
            try:
                self._run_items(list(reader.read(read(self._prompt(reader)))))
            except EOFError:
                if not self._interactive:
                    self._run_items(list(reader.finish()))
                break
            except Undecodable as error:
                self._report(error.explanation)
                break
            except UnicodeDecodeError as error:  # of a terminal
                self._report(f"Standard input is not {error.encoding.upper()}: {error}.")
                break
            except KeyboardInterrupt:
                reader = InputReader()
                if not self._interactive:  # some of the script may be lost, and the rest must not run without it
                    self._report("Cancelled.")
                    break
        self._close_block()

    def _run_items(self, items: list[Item]) -> None:
        # Pasted text is a script too: its ``:commit`` was entered before any error could be seen.
        is_script = not self._interactive or len(items) > 1
        for done, item in enumerate(items, 1):
            if self._has_stopped:
                return
            is_cancelled = False
            try:
                if self._run_item(item):
                    continue
            except KeyboardInterrupt:
                self._report("Cancelled.", item.line)
                is_cancelled = True
            if is_script:
                self._fail_block(item)
            elif self._transaction is None:
                self._block_line = None  # a typed ``:begin`` has failed
            if self._fail_fast or (is_cancelled and not self._interactive):
                self._has_stopped = True
            if self._has_stopped and not is_cancelled:
                _tell("Stopped at the first error. With --keep-going, the statements after an error run too.")
            elif not (self._has_stopped or is_cancelled or self._keeps_going):
                self._drop(items[done:])
            if is_cancelled or not self._keeps_going:  # what follows in a script may rely on this statement
                return

    def _drop(self, items: list[Item]) -> None:
        """Pass over the rest of a pasted script. A block that it leaves open has failed."""
        for item in items:
            match item:
                case Command(":begin"):
                    self._block_line = item.line
                case Command(":commit" | ":rollback"):
                    self._block_line = None
                case Command(":param"):
                    self._skip(item)
                case _:
                    pass
        if items:
            _tell("What you entered after the error was not run.")

    def _run_item(self, item: Item) -> bool:
        """Run or skip an item. Report any error, and return whether there was none."""
        block_line = self._block_line
        try:
            match item:
                case _ if self._is_skipping:
                    self._skip(item)
                case Statement():
                    self._execute(item)
                case Command():
                    self._command(item)
                case Unfinished():
                    raise click.UsageError(item.message)
        except MemoraDBError as error:
            self._report(str(error), _line_of(error, item))
            if isinstance(item, Command) and item.word == ":commit" and not isinstance(error, _MAY_HAVE_COMMITTED):
                self._tell_rolled_back(block_line)
        except click.UsageError as error:
            self._report(printable(error.message), item.line)
        else:
            return True
        return False

    def _report(self, message: str, line: int | None = None) -> None:
        self.failed = True
        place = "" if self._interactive or line is None else f"Line {line}: "
        _tell(place + message)

    def _editor(self) -> Callable[[str], str]:
        from .editor import Completions, editor

        commands = dict.fromkeys(re.findall(r"(?m)^  (:\w+)", HELP))
        return editor(Completions(commands, self._names), is_complete).prompt

    def _names(self) -> Names:
        try:
            return read_names(self._runner.execute, list(self._parameters))
        except MemoraDBError:  # the next statement will report it
            return Names()

    @property
    def _runner(self) -> Target | Transaction:
        return self._target if self._transaction is None else self._transaction

    def _print(self, text: str) -> None:
        if self._pages and text.count("\n") + 2 > shutil.get_terminal_size().lines:
            click.echo_via_pager(text)
        else:
            print(text)

    def _prompt(self, reader: InputReader) -> str:
        if not self._interactive:
            return ""
        if reader.is_pending:
            return "  ...> "
        return "memql> " if self._block_line is None else "memql*> "

    def _execute(self, statement: Statement) -> None:
        with batch_progress(self._target, statement.text):
            result = self._runner.execute(statement.text, self._parameters)
        if self._interactive:
            show_notes(result)
        else:
            show_notes(result, statement.line, statement.column, self._notes_shown)
            self._notes_shown.update(note.description for note in result.summary.notifications)
        self._print(table_of(result))

    def _command(self, command: Command) -> None:
        match command.word, command.argument:
            case ":quit", _:
                self._has_stopped = True
            case ":help", "":
                print(HELP)
            case ":schema", "":
                self._print(printable("\n".join(self._runner.execute("CALL db.schema.outline()").column("line"))))
            case ":pager", ("on" | "off") as switch:
                self._pages = switch == "on"
            case ":param", "" | "list":
                for name, value in self._parameters.items():
                    print(printable(f"${name} = {value!r}"))
            case (":clear", "") | (":param", "clear"):
                self._parameters.clear()
            case ":param", argument:
                self._set_parameters(argument)
            case ":begin", _:
                self._begin(command)
            case ":commit" | ":rollback", _:
                self._end(command)
            case _:
                raise _unknown(command)

    def _set_parameters(self, argument: str) -> None:
        assignment = parse_assignment(argument)
        known = self._parameters.copy()
        # If the expression fails, the next statement must not run with the old value, such as the last batch of rows.
        self._unset(assignment.names)
        self._parameters |= evaluate(assignment, lambda statement: self._runner.execute(statement, known))

    def _unset(self, names: tuple[str, ...]) -> None:
        for name in names:
            self._parameters.pop(name, None)

    # --- blocks

    @property
    def _is_skipping(self) -> bool:
        return self._block_line is not None and self._transaction is None

    def _begin(self, command: Command) -> None:
        if self._block_line is not None:
            raise click.UsageError("A transaction is open already: :commit or :rollback it first.")
        # The block starts even if its transaction does not, or its statements would commit one by one.
        self._block_line = command.line
        if command.argument:
            raise _unknown(command)
        self._transaction = self._target.begin()

    def _end(self, command: Command) -> None:
        if self._transaction is None:
            raise click.UsageError("No transaction is open: :begin opens one.")
        if command.argument:
            raise _unknown(command)
        transaction, self._transaction, self._block_line = self._transaction, None, None
        if command.word == ":commit":
            transaction.commit()
        else:
            transaction.rollback()

    def _fail_block(self, cause: Item) -> None:
        """Roll back the current block, if there is one. It is skipped from here to its end."""
        if self._block_line is None:
            return
        self._roll_back()
        self._tell_rolled_back(self._block_line)
        if isinstance(cause, Command) and cause.word in (":commit", ":rollback"):
            self._block_line = None

    def _tell_rolled_back(self, block_line: int | None) -> None:
        place = "" if self._interactive else f" from line {block_line}"
        _tell(f"The transaction{place} was rolled back.")

    def _skip(self, item: Item) -> None:
        """Pass over an item of a failed block, without keeping parameters that it would have replaced."""
        match item:
            case Command(":commit" | ":rollback"):
                self._block_line = None
                place = "" if self._interactive else f", up to line {item.line}"
                _tell(f"The rest of the failed transaction was skipped{place}.")
            case Command(":quit" | ":help" | ":clear") | Command(":param", "clear"):
                with suppress(click.UsageError):
                    self._command(item)
            case Command(":param", argument) if argument:
                with suppress(click.UsageError):
                    self._unset(parse_assignment(argument).names)
            case _ if self._interactive:
                _tell("Skipped, because the transaction has failed: :rollback ends it.")
            case _:
                pass

    def _close_block(self) -> None:
        """Roll back a block that the input has left open, which is an error in a script."""
        if self._block_line is None:
            return
        if not self._interactive and not (self._fail_fast and self.failed):
            self._report("The script ends before the :commit of this :begin.", self._block_line)
        if self._transaction is not None:
            self._roll_back()
            _tell("The open transaction was rolled back.")

    def _roll_back(self) -> None:
        transaction, self._transaction = self._transaction, None
        if transaction is not None:
            with suppress(MemoraDBError):  # a server that cannot be reached discards the transaction by itself
                transaction.rollback()


def _line_of(error: MemoraDBError, item: Item) -> int:
    """Return the line of the script that an error points to, or else the item's first line."""
    if error.position is None:
        return item.line
    lines_added = 0 if isinstance(item, Statement) else LINES_BEFORE_EXPRESSION
    return item.line + max(0, error.position.line - 1 - lines_added)


def _unknown(command: Command) -> click.UsageError:
    written = f"{command.word} {command.argument}".rstrip()
    return click.UsageError(f"`{written}` is no command of the shell; :help lists them.")


def _tell(message: str) -> None:
    print(message, file=sys.stderr)


def _read_line(prompt: str) -> str:
    """Read like ``input``, which would drop the exception of a signal that arrives while it flushes the output."""
    return _next_line(iter(sys.stdin.readline, ""), prompt).removesuffix("\n")


def _next_line(lines: Iterator[str], prompt: str) -> str:
    sys.stderr.flush()
    print(prompt, end="", flush=True)
    if (line := next(lines, None)) is None:
        raise EOFError
    return line


def run_shell(target: Target, name: str, *, fail_fast: bool | None = None) -> bool:
    """Run the shell on standard input. Return False if a script had an error, or if ``fail_fast`` ended the session."""
    interactive = sys.stdin.isatty()
    if interactive:
        print(printable(f"MemoraDB on {name}. A statement ends with a semicolon; :help for help."))
    shell = Shell(target, interactive=interactive, fail_fast=fail_fast)
    shell.run()
    return not shell.failed or (interactive and not fail_fast)
