"""The arguments that the imports of whole graphs share, and what each part of an import takes from them."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field, fields
from typing import Any

from memoradb.core.errors import ConfigurationError

from .hints import Use, no_effect
from .loading.following import Following
from .loading.graph_import import Report
from .mapping.plan import Settings
from .planning.links import Links
from .readers.csv.options import CsvOptions
from .values.column_types import ARRAY_DELIMITER
from .values.options import ValueOptions


@dataclass(frozen=True, kw_only=True)
class Run:
    """The arguments of ``Database.import_csv`` that concern the run, and not the graph."""

    bad_rows: str | os.PathLike[str] | None
    bad_tolerance: int
    resume: bool | None
    progress: Report
    following: Following
    dry_run: bool = False
    save_plan: str | os.PathLike[str] | None = None
    match: Mapping[str, tuple[str, str] | str] | None = None
    notes: list[str] = field(default_factory=list)
    """What was found before the source was made."""

    @property
    def is_dry(self) -> bool:
        """Whether nothing is loaded."""
        return self.dry_run or self.save_plan is not None


@dataclass(frozen=True, kw_only=True)
class ImportOptions:
    """The keyword arguments of an import that do not depend on its format. ``Database.import_csv`` describes them."""

    # The plan
    key: str | Sequence[str] = ()
    source: str | Sequence[str] = ()
    target: str | Sequence[str] = ()
    foreign_keys: str | Sequence[str] = ()
    guess_links: bool = False
    index: bool = False
    match: Mapping[str, tuple[str, str] | str] | None = None
    # The values
    array_delimiter: str = ARRAY_DELIMITER
    guess_types: bool | None = None
    trim: bool | None = None
    null: str | Sequence[str] = ()
    dates: str | None = None
    vectors: str | Sequence[str] = ()
    id_type: str | None = None
    id_property: str | None = None
    encoding: str | None = None
    # The run
    dry_run: bool = False
    save_plan: str | os.PathLike[str] | None = None
    bad_rows: str | os.PathLike[str] | None = None
    bad_tolerance: int = 0
    resume: bool | None = None
    progress: Report = None
    following: Following = field(default_factory=Following)

    @staticmethod
    def among(arguments: Mapping[str, Any]) -> ImportOptions:
        """Pick the options from the arguments of an import method. Those that it lacks keep their defaults."""
        names = [option.name for option in fields(ImportOptions)]
        return ImportOptions(
            **{name: arguments[name] for name in names if name in arguments}, following=Following.among(arguments)
        )

    def values(self) -> ValueOptions:
        """Return the options that concern values."""
        return ValueOptions(
            array_delimiter=self.array_delimiter,
            id_type=self.id_type,
            id_property=self.id_property,
            guess_types=self.guess_types,
            trim=self.trim,
            nulls=texts(self.null),
            dates=self.dates,
            vectors=texts(self.vectors),
            encoding=self.encoding,
        )

    def csv(
        self, delimiter: str | None, quote: str | None, multiline: bool | None, skip_lines: int | None
    ) -> CsvOptions:
        """Return the options that concern values, together with those of CSV text."""
        shared = asdict(self.values())
        return CsvOptions(delimiter=delimiter, quote=quote, multiline=multiline, skip_lines=skip_lines, **shared)

    def run(self) -> Run:
        """Return the options that concern the run, with an empty list of notes."""
        return Run(
            bad_rows=self.bad_rows,
            bad_tolerance=self.bad_tolerance,
            resume=self.resume,
            progress=self.progress,
            following=self.following,
            dry_run=self.dry_run,
            save_plan=self.save_plan,
            match=self.match,
        )

    def links(self, settings: Settings) -> Links:
        """Return the options that decide the plan."""
        return Links(
            texts(self.key),
            texts(self.source),
            texts(self.target),
            texts(self.foreign_keys),
            texts(list(settings.match)),
            guesses=self.guess_links,
            index=self.index,
            is_update=self.following.update,
            is_reviewed=self.run().is_dry,
            settings=settings,
        )

    def notes_without_links(self, reason: str) -> list[str]:
        """Return a note for each given option about keys and links, for a source that declares its own."""
        given = {
            Use("key"): texts(self.key),
            Use("source"): texts(self.source),
            Use("target"): texts(self.target),
            Use("foreign_keys"): texts(self.foreign_keys),
            Use("guess_links", True): self.guess_links,
        }
        return [no_effect(option, reason) for option, value in given.items() if value]


def texts(given: str | Sequence[str]) -> tuple[str, ...]:
    """Return an argument that is one string or several as a tuple, or raise ``ConfigurationError``."""
    if isinstance(given, Sequence) and all(isinstance(item, str) for item in given):
        return (given,) if isinstance(given, str) else tuple(given)
    raise ConfigurationError(f"Expected a string or a list of strings, not {given!r}.")
