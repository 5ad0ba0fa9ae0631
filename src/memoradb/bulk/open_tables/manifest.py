"""The numbered manifests of a directory of tables. A reader uses only the files that the newest one lists.

A query compares only the tables that it reads with their listings.
"""

from __future__ import annotations

import os
import re
from collections.abc import Collection
from typing import Final

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from memoradb.backup.location import locate
from memoradb.backup.target import Target
from memoradb.core.errors import ArgumentError, ConfigurationError, CorruptionError, ForeignDirectory, TablesChanged
from memoradb.memql.lower.schema import Schema

from .places import place_at

FORMAT: Final = 3
FOLDER: Final = "_memoradb"
"""Spark, Hive and our own import skip names with an underscore."""

OWN_FILES: Final = re.compile(rf"{FOLDER}/[^/]+|(nodes|relationships)-[^/]+/(data|metadata)/[^/]+")
_NAME: Final = re.compile(rf"{FOLDER}/\d{{10}}\.json")


class _Header(Struct, frozen=True):
    format: int


class FileCheck(Struct, frozen=True, omit_defaults=True):
    """What reading a described file has shown. The next description does not read it again."""

    nan: tuple[str, ...] = ()
    """The columns for which ``Column.nan`` holds."""
    large: tuple[str, ...] = ()
    """The columns for which ``Column.large`` holds."""
    long_decimals: tuple[str, ...] = ()
    end_labels: tuple[tuple[str | None, ...], ...] = ()
    """For relationships, the labels that were found at the start and at the end. None stands for a missing node."""
    null_rows: int = 0
    """The rows with an end that is null."""
    dangling_rows: int = 0
    """The other rows with an end that names no node."""


class Manifest(_Header, frozen=True, omit_defaults=True):
    """One state of the tables."""

    number: int
    schema: Schema
    sizes: dict[str, int]
    """The bytes of each data file, by its ``File.path``."""
    position: int | None = None
    """The log position of an export; None for files that were only described."""
    spaces: tuple[str, ...] | None = None
    """The spaces of an export, sorted; None for all."""
    sources: tuple[str, ...] = ()
    """The files, folders and patterns that were described."""
    versions: dict[str, str] = {}
    """The modification time or entity tag of each described file. An export never writes one name twice."""
    field_ids: dict[str, dict[str, int]] = {}
    """Iceberg's id of each column of an export, by its table's folder and its name, or ``NAME.element`` for items."""
    last_field_id: int = 0
    """The highest id that a column of any table has ever had."""
    schema_ids: dict[str, int] = {}
    """The number of the manifest with which each folder's table got its present columns."""
    table_sources: dict[str, tuple[str, ...]] = {}
    """The ``sources`` of each label and type. Release 0.8.0 did not record them."""
    checks: dict[str, FileCheck] = {}
    """The check of each described file, by a hash of its version and of how its columns are used."""

    @property
    def origin(self) -> str:
        """What the tables hold, in words. It is the same for all manifests of a directory."""
        return origin_of(None if self.position is None else self.schema.uuid, self.spaces)


def origin_of(uuid: str | None, spaces: tuple[str, ...] | None = None) -> str:
    """Name the export of a database, or without one the description of files."""
    if uuid is None:
        return "a description of other files"
    scope = "all spaces" if spaces is None else f"the spaces {list(spaces)}"
    return f"an export of {scope} of the database {uuid}"


def read_manifest(directory: str | os.PathLike[str], names: Collection[str] | None = None) -> Schema:
    """Return the newest schema in a folder or object store, after checking that its files are unchanged.

    Only the tables of the labels and types in ``names`` are checked, by default all.
    Call it before a query. If it returns the same after the query, no file has changed meanwhile.

    Raises:
        ArgumentError: the directory holds no tables.
        TablesChanged: a file is missing or has changed.
        ConfigurationError, CorruptionError: the manifest is of a newer format, or damaged.
    """
    place = place_at(locate(directory))
    manifest = newest(place)
    while manifest is not None:
        changed = _changed_file(place, manifest, names)
        if changed is None:
            return replace(manifest.schema, location=place.location)
        checked, manifest = manifest, newest(place)
        if manifest == checked:  # otherwise an export has replaced the file
            again = "tables create" if checked.position is None else "export --tables"
            raise TablesChanged(
                f"The tables in {place.location} have changed: {changed}.", hint=f"Run `memoradb {again}` again."
            )
    is_missing = os.path.isabs(place.location) and not os.path.exists(place.location)
    raise ArgumentError(
        f"{place.location} {'does not exist, so it ' * is_missing}holds no complete tables.",
        hint="`memoradb export --tables` writes them, and `memoradb tables create` describes Parquet files.",
    )


def _changed_file(place: Target, manifest: Manifest, names: Collection[str] | None) -> str | None:
    tables = [*manifest.schema.nodes, *manifest.schema.relationships]
    tables = [table for table in tables if names is None or table.name in names]
    if not tables:
        return None
    if manifest.sources:
        from .sources import files_of

        sources = {source for table in tables for source in manifest.table_sources.get(table.name, manifest.sources)}
        try:
            found = {path: stamp for source in sorted(sources) for path, stamp in files_of(source).items()}
        except ArgumentError as error:
            return error.message.removesuffix(".")
        if added := found.keys() - manifest.sizes.keys():
            return f"{min(added)} is new"
    else:
        found = {name: (stat.size, None) for name, stat in place.stat("").items()}
    for path in (file.path for table in tables for file in table.files):
        size = manifest.sizes[path]
        if path not in found:
            return f"{path} is missing"
        if found[path][0] != size:
            return f"{path} has {found[path][0]:,} bytes instead of {size:,}"
        if found[path][1] != manifest.versions.get(path):
            return f"{path} was written again"
    return None


def name_of(number: int) -> str:
    """Return the name of a manifest."""
    return f"{FOLDER}/{number:010d}.json"


def newest_name(place: Target) -> str | None:
    """Return the name of the manifest with the highest number."""
    return max(filter(_NAME.fullmatch, place.list(FOLDER)), default=None)


def newest(place: Target) -> Manifest | None:
    """Read the manifest with the highest number."""
    name, data = None, None
    while data is None:  # an export may delete it after the listing
        missed, name = name, newest_name(place)
        if name is None or name == missed:
            return None
        data = place.read(name)
    try:
        if (format := msgspec.json.decode(data, type=_Header).format) > FORMAT:
            raise ConfigurationError(
                f"The tables in {place.location} have format {format}, and this version reads up to {FORMAT}.",
                hint="Upgrade MemoraDB.",
            )
        return msgspec.json.decode(data, type=Manifest)
    except ValueError as error:
        hint = "Write the tables again, into an empty directory."
        raise CorruptionError(f"The manifest {place.location}/{name} is damaged: {error}. {hint}") from None


def previous(place: Target, origin: str) -> Manifest | None:
    """Return the manifest to continue from. Raise ``ForeignDirectory`` if the place holds anything else."""
    hint = "Use an empty directory."
    if os.path.isfile(place.location):
        raise ForeignDirectory(f"{place.location} is a file.", hint=hint)
    if (manifest := newest(place)) is None:
        for name in place.stat(""):
            if not (OWN_FILES.fullmatch(name) or name == "probe" or name.startswith(".")):
                raise ForeignDirectory(f"{place.location} is not empty: it holds `{name}`.", hint=hint)
    elif manifest.origin != origin:
        raise ForeignDirectory(f"{place.location} holds {manifest.origin}, and this is {origin}.", hint=hint)
    return manifest


def publish(place: Target, manifest: Manifest) -> None:
    """Make a manifest the newest. Raise ``TablesChanged`` if another writer was first."""
    name = name_of(manifest.number)
    if not place.create(name, msgspec.json.format(msgspec.json.encode(manifest), indent=1)):
        raise overtaken(place)
    if newest_name(place) != name:  # the number was free again, since later writers had deleted it
        place.delete([name])
        raise overtaken(place)


def overtaken(place: Target) -> TablesChanged:
    """Return the error for the slower of two writers."""
    return TablesChanged(f"Another process wrote tables to {place.location} meanwhile.", hint="Run it again.")
