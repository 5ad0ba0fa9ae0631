"""Write a plan as TOML with one line for each entry, and read it back with the line of each error."""

from __future__ import annotations

import json
import os
import re
import tomllib
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import PurePath
from typing import Any, Final

import msgspec

from memoradb.core.errors import ArgumentError, ConfigurationError, MemoraDBError
from memoradb.core.text.printable import printable
from memoradb.core.text.text_files import decode

from ..files.addresses import address_of, shown
from ..files.file_groups import files_at, split_object
from ..files.foreign import refuse_url
from ..files.text_blocks import size_of
from ..files.urls import is_url
from ..files.versioned.table_files import TableFile
from ..hints import did_you_mean, shell_word
from .plan import Doubt, Entry, ForeignKey, Nodes, Plan, Relationships, Settings, TableEntry, Unlinked

_SECTIONS: Final[dict[str, tuple[type[Entry], str]]] = {
    "nodes": (Nodes, "Each row is a node. A label without files gets a node for each value that refers to it."),
    "relationships": (Relationships, "Each row is a relationship between the nodes that two of its columns name."),
    "foreign_keys": (ForeignKey, "Each node is linked to the node that one of its columns names."),
}
"""The arrays of the file, each with the class of its entries and its comment."""
_LISTS: Final = ("files", "null", "vectors", "columns")
"""The settings for which a text stands for a list of one."""
_INTRODUCTION: Final = """\
# The plan of an import. Edit it, check it with --dry-run, and run it: memoradb import {name}
# A line that begins with # is not loaded. Remove the # to make a doubtful link. Paths start at this file's folder.
"""


# --- writing


def save(plan: Plan, path: str, counts: Mapping[Entry, int]) -> None:
    """Write a plan to a new file, with the number of elements that each entry gives.

    Raises:
        ConfigurationError: the file exists or cannot be written, or the plan has data frames.
    """
    folder = os.path.dirname(os.path.abspath(path))
    lines = [_INTRODUCTION.format(name=printable(shell_word(os.path.basename(path)), keep=""))]
    lines.append("index = true  # an index for each key")
    settings: dict[str, Any] = msgspec.to_builtins(plan.settings)
    if (database := plan.settings.database) is not None:
        settings["database"] = shown(database) if is_url(database) else _relative([database], folder)[0]
        folder = None
    lines += (f"{name} = {_value(value)}" for name, value in settings.items())
    for section, (kind, comment) in _SECTIONS.items():
        entries: list[Entry] = getattr(plan, section)
        doubts = [doubt for doubt in plan.doubts if isinstance(doubt.entry, kind)]
        lines += ["", f"# {comment}", f"{section} = ["]
        lines += (f"  {_entry(entry, folder)},  # {counts.get(entry, 0):,}" for entry in entries)
        lines += (_doubt(doubt, folder) for doubt in doubts)
        lines += _unlinked(plan.unlinked, kind, folder)
        lines.append("]")
    try:
        with open(path, "x", encoding="utf-8", errors="backslashreplace") as file:
            file.write("\n".join(lines) + "\n")
    except OSError as error:
        raise ConfigurationError(f"The plan cannot be saved as {path}: {error.strerror}.") from error


def check_new(path: str) -> None:
    """Raise ``ConfigurationError`` if saving a plan would replace a file, which may have been edited."""
    if os.path.lexists(path):
        raise ConfigurationError(f"{path} exists already.", hint="Delete it, or save the plan under another name.")


def _doubt(doubt: Doubt, folder: str | None) -> str:
    return f"  # {_entry(doubt.entry, folder)},  # {printable(doubt.evidence, keep='')}"


def _unlinked(columns: Iterable[Unlinked], kind: type[Entry], folder: str | None) -> Iterator[str]:
    """Yield the comments of one section on the columns without a link: the reason, and the lines that would make it."""
    for column in columns:
        name = printable(f"`{column.column}` of `{column.table}`", keep="")
        if kind is Nodes and column.nodes is not None:
            yield f"  ## {_entry(column.nodes, folder)},  # for a link by {name}"
        if kind is (Relationships if column.entry is None else ForeignKey):
            yield f"  ## Not linked: {name}: {printable(column.reason, keep='')}."
            if column.entry is not None:
                yield f"  ## {_entry(column.entry, folder)},"


def _entry(entry: Entry, folder: str | None) -> str:
    """Write an entry with its paths from a folder. Without one, its files are tables of a database."""
    if isinstance(entry, TableEntry) and folder is not None:
        entry = msgspec.structs.replace(entry, files=_relative(entry.files, folder))
    values: dict[str, Any] = msgspec.to_builtins(msgspec.structs.replace(entry, at=""))
    if len(values.get("files", ())) == 1:
        (values["files"],) = values["files"]
    if folder is None:
        values = {"table" if name == "files" else name: value for name, value in values.items()}
    return _value(dict(sorted(values.items(), key=lambda item: item[0] not in ("label", "type"))))


def _relative(files: list[Any], folder: str) -> list[str]:
    """Return the paths of some files from a folder. All parts of a table are named by their folder, which may grow."""
    if not all(isinstance(file, str) for file in files):
        raise ConfigurationError("A plan names files, so it cannot have a data frame.", hint="Save it as Parquet.")
    is_versioned = bool(files) and isinstance(files[0], TableFile)
    if len(files) > 1 or is_versioned:
        with suppress(MemoraDBError, ValueError):
            parent = files[0].version.root if is_versioned else os.path.commonpath(files)
            files = [parent] if parent and files_at(parent) == files else files
    paths: list[str] = []
    for file in files:
        try:
            path = os.path.relpath(file, folder)
            if not _is_same(os.path.join(folder, path), file):  # ``..`` does not lead back through a symbolic link
                parent, name = os.path.split(file)
                path = os.path.relpath(os.path.join(os.path.realpath(parent), name), os.path.realpath(folder))
            paths.append(PurePath(path).as_posix())
        except ValueError:  # it is on another drive
            paths.append(os.path.abspath(file))
    return paths


def _is_same(path: str, other: str) -> bool:
    return os.path.realpath(path) == os.path.realpath(other)


def _located(name: str, folder: str) -> str:
    """Return the path of a file that a plan in ``folder`` names, by whichever symbolic links the plan was reached."""
    spelled = os.path.normpath(os.path.join(folder, name))
    resolved = os.path.normpath(os.path.join(os.path.realpath(folder), name))
    is_of_earlier_release = os.path.lexists(spelled) and not os.path.lexists(resolved)  # those ignored links
    return spelled if is_of_earlier_release or _is_same(spelled, resolved) else resolved


def _value(value: object) -> str:
    r"""Write a value in TOML, on one line.

    >>> print(_value({"key": 'a "b"\n', "first name": [1, True]}))
    {key = "a \"b\"\n", "first name" = [1, true]}
    """
    if isinstance(value, dict):
        names = (name if re.fullmatch(r"[\w-]+", name, re.ASCII) else _value(name) for name in value)
        return f"{{{', '.join(f'{name} = {_value(item)}' for name, item in zip(names, value.values(), strict=True))}}}"
    if isinstance(value, list | tuple):
        return f"[{', '.join(map(_value, value))}]"
    text = json.dumps(value, ensure_ascii=False)
    return "".join(letter if letter.isprintable() else f"\\U{ord(letter):08X}" for letter in text)


# --- reading


def load(path: str) -> Plan:
    """Read a plan, and find its files.

    Raises:
        ArgumentError: the plan is malformed, or names a file that is missing.
    """
    text = _text_of(path)
    try:
        tree = tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        found = re.fullmatch(r"(?s)(.*) \(at line (\d+), column \d+\)", str(error))
        problem, line = found.groups() if found else (str(error), text.count("\n"))
        hint = 'Each entry is one line like {label = "A", files = "a.csv"}, and ends with a comma. Write paths with /.'
        raise ArgumentError(f"{path}:{line}: the plan is not valid TOML: {problem}.", hint=hint) from None
    lines, plan = _Lines(path, text), Plan()
    for name, value in tree.items():
        at = lines.of_name(name)
        if name in _SECTIONS:
            if not (isinstance(value, list) and all(isinstance(values, dict) for values in value)):
                raise ArgumentError(f"{at}: `{name}` is a list of entries, as in {name} = [{{...}}, {{...}}].")
            entries = [_read_entry(_SECTIONS[name][0], values, lines, name, "database" in tree) for values in value]
            for place, values in enumerate(value):
                if values in value[:place]:
                    first = entries[value.index(values)].at
                    raise ArgumentError(f"{entries[place].at}: this repeats {first}.", hint="Remove one of the two.")
            setattr(plan, name, entries)
        elif name == "index":
            if not isinstance(value, bool):
                raise ArgumentError(f"{at}: `index` is true or false.")
            plan.index = value
        else:
            setting = _converted(Settings, {name: value}, at, also_known=("index", *_SECTIONS))
            setattr(plan.settings, name, getattr(setting, name))
            try:
                setting.options()
            except ConfigurationError as error:
                raise ArgumentError(f"{at}: {error.message}") from None
    if not plan.tables:
        raise ArgumentError(f"{path}: the plan names no file.", hint="`memoradb import --save-plan` writes a plan.")
    database = plan.settings.database
    for entry in plan.tables:
        if not entry.files:
            missing = "files" if database is None else "table"
            raise ArgumentError(
                f"{entry.at}: `{missing}` is missing.", hint="For a column of nodes, use `foreign_keys`."
            )
        if plan.settings.format == "documents":  # each names a folder and one of its two tables
            folders = (
                (_located(os.path.dirname(str(name)) or ".", os.path.dirname(path)), name) for name in entry.files
            )
            entry.files = [os.path.join(folder, os.path.basename(str(name))) for folder, name in folders]
        elif database is None:
            entry.files = [file for name in entry.files for file in _files_of(name, os.path.dirname(path), entry.at)]
    if database is not None:
        address = address_of(database)
        plan.settings.database = address if is_url(address) else _located(address, os.path.dirname(path))
    return plan


def _text_of(path: str) -> str:
    refuse_url(path)
    try:
        with open(path, "rb") as file:
            return decode(file.read(), path)
    except OSError as error:
        raise ArgumentError(f"The plan {path} cannot be read: {error.strerror}.") from error


class _Lines:
    """Finds the lines of settings and entries, which ``tomllib`` does not tell."""

    def __init__(self, path: str, text: str) -> None:
        self._path, self._lines = path, text.replace("\r\n", "\n").split("\n")
        self._entries: dict[str, list[int]] = {}
        for number, line in enumerate(self._lines, 1):
            with suppress(tomllib.TOMLDecodeError):
                for values in tomllib.loads(f"entries = [{line}\n]")["entries"]:
                    self._entries.setdefault(repr(values), []).append(number)
        self._passed: dict[str, int] = {}

    def of_name(self, name: str) -> str:
        """Return the place of the first line that sets a name or begins its section."""
        return f"{self._path}:{self._number_of(name, 0)}"

    def of_entry(self, values: object, section: str) -> str:
        """Return the place of the next entry of a section. One that has no line to itself gets that of its heading."""
        if numbers := self._entries.get(repr(values)):
            return f"{self._path}:{numbers.pop(0)}"
        self._passed[section] = self._number_of(section, self._passed.get(section, 0))
        return f"{self._path}:{self._passed[section]}"

    def _number_of(self, name: str, after: int) -> int:
        pattern = re.compile(rf"""[\s\["']*{re.escape(name)}["']?\s*[=.\]]""")
        numbers = (number for number, line in enumerate(self._lines, 1) if number > after and pattern.match(line))
        return next(numbers, after or 1)


def _read_entry(kind: type[Entry], values: dict[str, Any], lines: _Lines, section: str, has_database: bool) -> Entry:
    at = lines.of_entry(values, section)
    if has_database:
        values = {"files" if name == "table" else name: value for name, value in values.items()}
    entry = _converted(kind, values, at)
    entry.at = at
    return entry


def _converted[T: msgspec.Struct](kind: type[T], values: dict[str, Any], at: str, also_known: Iterable[str] = ()) -> T:
    known = [field.encode_name for field in msgspec.structs.fields(kind) if field.name != "at"]
    for name in values:
        if name not in known:
            hint = did_you_mean(name, [*known, *also_known], "settings here")
            raise ArgumentError(f"{at}: there is no setting `{name}`.", hint=hint)
    lists = {name: [values[name]] for name in _LISTS if isinstance(values.get(name), str)}
    try:
        return msgspec.convert(values | lists, kind)
    except msgspec.ValidationError as error:
        raise ArgumentError(f"{at}: {str(error).replace(' - at `$.', ' in `')}.") from None


def _files_of(name: object, folder: str, at: str) -> list[str]:
    if not isinstance(name, str):
        raise ArgumentError(f"{at}: `files` is a path in quotes, or a list of them.")
    path = _located(name, folder)
    try:
        files = files_at(path)
        for file in files:
            size_of((split_object(file) or (file,))[0])
    except ArgumentError as error:
        hint = error.hint
        if not os.path.lexists(path) and os.path.isdir(parent := os.path.dirname(path) or "."):
            hint = did_you_mean(os.path.basename(path), sorted(os.listdir(parent)), "files there")
        raise ArgumentError(f"{at}: {error.message}", hint=hint) from None
    return files
