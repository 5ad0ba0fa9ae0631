"""The ``import_*`` methods of ``Database``. Each imports its implementation lazily."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial, wraps
from typing import TYPE_CHECKING, Any, Final, TypeAlias, cast

from memoradb.core.concurrency import sections
from memoradb.core.errors import ConfigurationError
from memoradb.core.host.local_paths import expanded
from memoradb.core.values import Value

if TYPE_CHECKING:
    from contextlib import AbstractContextManager

    from .files.file_groups import FileGroups
    from .import_options import Run
    from .inputs import Opening
    from .loading.graph import Graph
    from .loading.graph_import import Imported
    from .loading.single_table import TableLoad
    from .loading.table_target import Target
    from .readers.arrow.tables import TableParts
    from .running import Input

PathLike: TypeAlias = "str | os.PathLike[str]"
Frame: TypeAlias = Any
"""A data frame of pandas, Polars or another library with the Arrow C stream interface."""
KeyColumn: TypeAlias = "str | tuple[str, str, str]"
"""The column with the keys of a relationship's start or end nodes; see ``import_relationships``."""
Match: TypeAlias = "Mapping[str, tuple[str, str] | str] | None"
Texts: TypeAlias = "str | Sequence[str]"
Report: TypeAlias = "Callable[[str, float], None] | None"

FILE_ARGUMENTS: Final = frozenset(
    ("path", "table", "directory", "database", "nodes", "relationships", "bad_rows", "save_plan")
)
"""The arguments of imports and exports that name files."""
_ONE_TABLE: Final = ("label", "key", "type", "source", "target", "progress")
_FOLLOWING: Final = ("name", "update", "keep_missing", "delete_many", "delete_links", "retype")
"""The arguments that make a source of a data frame."""


def _from_home(value: Any) -> Any:
    """Read ``~`` as the home folder in the paths of one of the ``FILE_ARGUMENTS``."""
    if isinstance(value, (str, os.PathLike)):
        return expanded(value) if os.fspath(value).startswith("~") else value
    if isinstance(value, Mapping):
        return {name: _from_home(group) for name, group in value.items()}
    is_group = isinstance(value, list | tuple | Iterator) and not hasattr(value, "__arrow_c_stream__")
    return list(map(_from_home, value)) if is_group else value


def forwarded[Method: Callable[..., Any]](method: Method, runs_in_client: bool = False) -> Method:
    """Decorate a method that reads or writes files, so that the process with the engine runs it.

    A server must open no path that a caller names, so its client refuses the method, unless it ``runs_in_client``.
    """

    @wraps(method)
    def run(self: Any, *arguments: Any, **named: Any) -> Any:
        from inspect import signature

        self._check_outside_blocks("An import or export")
        _, *bound = signature(method).bind(self, *arguments, **named).arguments.items()
        given = {name: _from_home(value) if name in FILE_ARGUMENTS else value for name, value in bound}
        is_own = not self.backend.role or (runs_in_client and self.backend.role == "connected")
        if not is_own and (done := self.backend.forward(method.__name__, given)) is not None:
            return done
        return method(self, **given)

    return cast("Method", run)


def _forwarded_to_holder[Method: Callable[..., Any]](method: Method) -> Method:
    return forwarded(method, runs_in_client=True)


def _committing[Method: Callable[..., Any]](method: Method) -> Method:
    """Decorate an import, which commits by itself and so cannot run inside a transaction's block."""

    @wraps(method)
    @sections.enters
    def run(self: Imports, *arguments: Any, **named: Any) -> Any:
        self._check_outside_blocks("An import")
        return method(self, *arguments, **named)

    return cast("Method", run)


def _reading_files[Method: Callable[..., Any]](method: Method) -> Method:
    """Decorate an import of a whole graph. Its hints name Python's arguments, unless a command has started it."""

    @wraps(method)
    def run(*arguments: Any, **named: Any) -> Imported:
        from .files.workbooks import converted
        from .hints import Interface, hints_for

        try:
            with hints_for(Interface.PYTHON):
                return method(*arguments, **named)
        finally:
            converted.cache_clear()

    return cast("Method", run)


class Imports:
    """Mixin that provides the import methods of ``Database``."""

    def _check_outside_blocks(self, what: str) -> None:
        """Raise an error inside a transaction's block."""
        raise NotImplementedError

    def _graph(self) -> Graph:
        """Return what an import reads and writes, or raise an error if the database cannot run one now."""
        raise NotImplementedError

    def _run(self, query: str, parameters: Mapping[str, Any] | None = None) -> Any:
        raise NotImplementedError

    def _importing(self, outputs: Sequence[PathLike]) -> AbstractContextManager[None]:
        """Return the context of an import of a whole graph, which also writes these files."""
        raise NotImplementedError

    # --- one table

    @_committing
    @_forwarded_to_holder
    def import_parquet(
        self,
        path: PathLike | Frame,
        *,
        label: str | None = None,
        key: str | None = None,
        type: str | None = None,
        source: KeyColumn | None = None,
        target: KeyColumn | None = None,
        name: str | None = None,
        update: bool = False,
        append: bool = False,
        keep_missing: bool = False,
        delete_many: bool = False,
        delete_links: bool = False,
        retype: Texts = (),
        progress: Callable[[int, int], None] | None = None,
    ) -> int:
        """Load nodes or relationships from a Parquet file and return their number.

        For nodes, pass ``label``; every column becomes a property. For relationships, pass ``type``, ``source`` and
        ``target``; all columns except the two endpoint columns become properties.

        Args:
            path: the file, a folder of parts or a pattern; or a data frame.
            label: the label of the nodes.
            key: the property that identifies the nodes. A uniqueness constraint is created if none exists.
            type: the type of the relationships.
            source: the column with the key of each start node, in a form that ``import_relationships`` describes.
            target: the same for the end nodes.
            name: the name of the source; see ``import_csv``.
            update: make the graph equal the table. Nodes need a ``key``.
            append: add the rows although the graph has an earlier version of the file.
            keep_missing: let an update keep the rows that the table lacks.
            delete_many: let an update delete more than ten rows and a tenth.
            delete_links: let an update delete nodes that have relationships.
            retype: let an update change the type of this key.
            progress: called with (rows done, total rows) after each part.

        Each part of 250,000 nodes or a million relationships is one transaction, or several if ``memory_limit`` needs
        that. A file is a source, which is loaded whole and once. A data frame is only added, and a failure keeps its
        earlier transactions. Errors give the zero-based row.
        See ``memoradb.storage.arrow`` for the type mapping.

        Raises:
            MissingExtra: pyarrow is not installed.
            ArgumentError: the file or a column is missing, or a key is null or ambiguous.
            EntityNotFound: a row refers to a node that does not exist.
            UniqueViolation: a key already exists.
            TypeMismatch: a value cannot be stored as a property.
        """
        from .files.file_groups import paths_of
        from .readers.arrow.reader import one_table

        files = [file for file in paths_of(path, frames=True) if isinstance(file, str)]
        return self._import_table(one_table(path), files, locals())

    @_committing
    @_forwarded_to_holder
    def import_arrow(
        self,
        table: Any,
        *,
        label: str | None = None,
        key: str | None = None,
        type: str | None = None,
        source: KeyColumn | None = None,
        target: KeyColumn | None = None,
        name: str | None = None,
        update: bool = False,
        append: bool = False,
        keep_missing: bool = False,
        delete_many: bool = False,
        delete_links: bool = False,
        retype: Texts = (),
        progress: Callable[[int, int], None] | None = None,
    ) -> int:
        """Load nodes or relationships from Arrow data and return their number.

        ``table`` is a table, record batch or reader from pyarrow or any library that implements the Arrow C stream
        interface, or the path of an IPC file, IPC stream or Feather file. The other arguments are those of
        ``import_parquet``. ``progress`` receives a total of 0 if the row count is not known in advance.
        """
        from .readers.arrow.ipc import ArrowParts
        from .readers.arrow.tables import with_exact_decimals
        from .values.decimals import warn_of_text

        (exact,) = with_exact_decimals([ArrowParts(table)], warn_of_text)
        return self._import_table(exact, [os.fspath(table)] if isinstance(table, str | os.PathLike) else [], locals())

    def _import_table(self, tables: TableParts, files: list[str], arguments: Mapping[str, Any]) -> int:
        label, key, type, source, target, progress = (arguments[name] for name in _ONE_TABLE)
        if label is not None:
            if type is not None or source is not None or target is not None:
                raise ConfigurationError("Give `label` for nodes or `type` for relationships, not both.")
            return self._load(arguments, files, lambda load: load.nodes(tables, label, key, progress)) or 0
        if type is None or source is None or target is None:
            raise ConfigurationError("Give `label` for nodes, or `type`, `source` and `target` for relationships.")
        return (
            self._load(arguments, files, lambda load: load.relationships(tables, type, source, target, progress)) or 0
        )

    def _load[T](self, arguments: Mapping[str, Any], files: list[str], load: Callable[[TableLoad], T]) -> T | None:
        """Load one table by the arguments of its method. Return None if the graph has that file already."""
        from .loading.single_table import TableLoad
        from .loading.table_target import add_rows

        def into(target: Target) -> T:
            return load(TableLoad(target, self._run))

        if files or any(map(arguments.get, _FOLLOWING)):
            from .hints import Interface, hints_for
            from .loading.following import Following
            from .loading.table_source import load_source

            with hints_for(Interface.PYTHON):
                if (following := Following.among(arguments)).name:
                    plan = [
                        arguments.get("label") or arguments["type"],
                        *map(arguments.get, ("key", "source", "target")),
                    ]
                    return load_source(self._graph(), following, files, plan, into)
        return add_rows(self._graph(), into)

    @_committing
    def import_nodes(
        self,
        label: str | Sequence[str],
        columns: Mapping[str, Sequence[Value]] | Frame,
        *,
        key: str | None = None,
        name: str | None = None,
        update: bool = False,
        keep_missing: bool = False,
        delete_many: bool = False,
        delete_links: bool = False,
        retype: Texts = (),
    ) -> list[int]:
        """Bulk-load nodes from columns of equal length and return their ids.

        ``columns`` is a data frame, or maps names to lists or NumPy arrays. None omits a property.
        See ``import_parquet`` for ``key``, and ``import_csv`` for an ``update``, which needs a key.

        >>> import memoradb
        >>> db = memoradb.open(None)
        >>> ids = db.import_nodes("Person", {"name": ["Ana", "Bo"], "age": [30, None]}, key="name")
        >>> db.import_relationships("KNOWS", [ids[0]], [ids[1]], {"since": [2020]})
        1
        """
        return self._load(locals(), [], lambda load: load.node_columns(label, columns, key)) or []

    @_committing
    def import_relationships(
        self,
        type: str,
        start_ids: Sequence[int] | Mapping[str, Sequence[Value]] | Frame,
        end_ids: Sequence[int] | None = None,
        columns: Mapping[str, Sequence[Value]] | Frame | None = None,
        *,
        source: KeyColumn = "source",
        target: KeyColumn = "target",
        name: str | None = None,
        update: bool = False,
        keep_missing: bool = False,
        delete_many: bool = False,
    ) -> int:
        """Bulk-load relationships between nodes given by key or by id, and return their number.

        Args:
            type: the type of the relationships.
            start_ids: a data frame, or a mapping from names to lists, with a row for each relationship. Its columns
                other than ``source`` and ``target`` become properties. With ``end_ids``, the ids of the start nodes.
            end_ids: the ids of the end nodes.
            columns: the properties that go with the ids.
            source: the column with each start node's key: ``"COLUMN"``, ``"COLUMN:LABEL"`` or (label, key, column).
                Without a key, the values are looked up in a label's unique properties. If it has none, they are looked
                up in ``id``, ``name`` and the property with the column's name.
            target: the same for the end nodes.
            name: the name of the source; see ``import_csv``.
            update: make the relationships that earlier updates have made equal the rows.
            keep_missing: let an update keep the rows that are missing.
            delete_many: let an update delete more than ten rows and a tenth.

        Raises:
            ArgumentError: a column is missing, or a key is null or ambiguous.
            EntityNotFound: a row refers to a node that does not exist.

        >>> import memoradb
        >>> db = memoradb.open(None)
        >>> _ = db.import_nodes("Person", {"name": ["Ana", "Bo"]}, key="name")
        >>> db.import_relationships("KNOWS", {"who": ["Ana"], "whom": ["Bo"]}, source="who", target="whom")
        1
        """
        if end_ids is None and columns is None:
            return self._load(locals(), [], lambda load: load.relationship_frame(type, start_ids, source, target)) or 0
        names_columns = isinstance(end_ids, str) or (source, target) != ("source", "target")
        if end_ids is None or names_columns or isinstance(start_ids, Mapping):
            raise ConfigurationError("Give a data frame with `source=` and `target=`, or two lists of node ids.")
        properties = {} if columns is None else columns
        return (
            self._load(locals(), [], lambda load: load.relationship_columns(type, start_ids, end_ids, properties)) or 0
        )

    # --- whole graphs

    @_reading_files
    @_committing
    @_forwarded_to_holder
    def import_csv(
        self,
        directory: PathLike | Sequence[PathLike] | None = None,
        *,
        nodes: FileGroups = None,
        relationships: FileGroups = None,
        key: Texts = (),
        source: Texts = (),
        target: Texts = (),
        foreign_keys: Texts = (),
        guess_links: bool = False,
        index: bool = False,
        dry_run: bool = False,
        save_plan: PathLike | None = None,
        delimiter: str | None = None,
        quote: str | None = "auto",
        array_delimiter: str = ";",
        multiline_fields: bool | None = None,
        encoding: str | None = None,
        guess_types: bool | None = None,
        trim: bool | None = None,
        skip_lines: int | None = None,
        null: Texts = (),
        dates: str | None = None,
        vectors: Texts = (),
        id_type: str | None = None,
        id_property: str | None = None,
        match: Match = None,
        name: str | None = None,
        update: bool = False,
        append: bool = False,
        keep_missing: bool = False,
        delete_many: bool = False,
        delete_links: bool = False,
        retype: Texts = (),
        bad_rows: PathLike | None = None,
        bad_tolerance: int = 0,
        resume: bool | None = None,
        progress: Report = None,
    ) -> Imported:
        """Load a graph from CSV files or workbooks, with plain headers or those of Neo4j, APOC or Neptune.

        How the files are written is detected unless an argument says it. The result's ``notes`` tell what was found,
        and which arguments had no effect.

        Args:
            directory: one or more files, workbooks or folders, such as one that ``export_csv`` wrote. Each table in
                them holds nodes with its name as their label, or relationships if its ends are recognised. ``nodes``
                and ``relationships`` overrule this for the tables that they name.
            nodes: a path, a list of paths, or a mapping from labels (``"Person:Actor"``) to paths. Paths under one
                label form one table. Its header is the first line of the first file, which may contain nothing else.
                A path may be a folder, a zip archive, a pattern or a sheet (``shop.xlsx/Orders``).
                Data frames are passed on to ``import_tables``.
            relationships: files in the same forms, keyed by type. Without nodes or ``match``, they create their nodes.
            key: ``[LABEL=]COLUMN``, the column that identifies the nodes of a plain table; one or a list.
                ``:ROW`` stands for the row's position.
            source: ``[TYPE=]COLUMN[:LABEL]``, the column with each relationship's start; one or a list.
                If no table or ``match`` has the label, each distinct value becomes a node.
            target: the column with each relationship's end, in the same form.
            foreign_keys: ``TYPE=LABEL.COLUMN:LABEL``, a column of a node table that makes relationships; one or a list.
            guess_links: also make the links that the data shows clearly, and leave a prefix that all files share out of
                the labels.
            index: create an index for each key.
            dry_run: read and count everything, but load nothing. The first ``notes`` are the plan.
            save_plan: a new file in which to save the plan for ``import_plan``, instead of loading it.
            delimiter: the field separator.
            quote: the quote character, or None to disable quoting.
            array_delimiter: the separator of list items and labels.
            multiline_fields: whether quoted fields may contain line breaks.
            encoding: the encoding of files that are not Unicode, such as ``cp1252``. Gzip is detected.
            guess_types: whether untyped columns take the type of their values. By default, those of plain headers do.
            trim: whether to remove spaces around unquoted values. By default, only if the header has such spaces.
            skip_lines: the number of lines above the header.
            null: texts that stand for a missing value, such as ``NULL``.
            dates: ``day-first`` or ``month-first``, for columns that have only dates like 3/4/2025.
            vectors: the columns to store as vectors, such as those with texts like ``[0.9, 0.1]``; one or a list.
            id_type: the type of ids stored as properties: ``string`` or ``integer``. By default, those in an ``:ID``
                column are strings, and a plain table's key has the type of its values.
            id_property: the property in which to store node ids. By default only named id columns are stored.
            match: for each id space, the ``(label, property)`` by which relationships refer to existing nodes.
            name: the name of the source, by which a later import recognises it. By default it is made of the paths.
            update: make the graph equal the source, and keep what others have added. Each label needs a key.
            append: add the rows although the graph has an earlier version of the source, or some of its keys.
            keep_missing: let an update keep the rows that the source lacks, for files that hold only changes.
            delete_many: let an update delete more than ten rows and a tenth of a label or type.
            delete_links: let an update delete nodes with relationships that the source did not make.
            retype: the properties whose type an update may change; one or a list.
            bad_rows: a file in which to report skipped rows, with file, line and reason.
            bad_tolerance: how many rows may be skipped before the import fails.
            resume: False takes back an unfinished import and starts over. By default it is continued.
            progress: called with the current phase and the fraction complete.

        A source that is refused leaves the graph as it was, and one that is loaded already adds nothing. Each 16 MiB
        block is one transaction, or several if ``memory_limit`` needs that. Data frames are only added, unless they
        get a ``name`` or make an ``update``.

        Raises:
            TooManyBadRows: an ``ArgumentError`` with their number, and the first one's file, line, column and reason.
            ConfigurationError: the import could double rows, or an update would delete more than it may.
            ArgumentError: a file is missing or a header is invalid.
            ConstraintError: a row violates a constraint.
            LimitError: a record exceeds 64 MiB.
        """
        from .import_options import ImportOptions
        from .inputs import csv_input

        given = ImportOptions.among(locals())
        options = given.csv(delimiter, quote, multiline_fields, skip_lines)
        return self._import(partial(csv_input, directory, nodes, relationships, given, options), given.run())

    @_reading_files
    @_committing
    @_forwarded_to_holder
    def import_tables(
        self,
        directory: PathLike | Sequence[PathLike] | None = None,
        *,
        nodes: FileGroups = None,
        relationships: FileGroups = None,
        key: Texts = (),
        source: Texts = (),
        target: Texts = (),
        foreign_keys: Texts = (),
        guess_links: bool = False,
        index: bool = False,
        dry_run: bool = False,
        save_plan: PathLike | None = None,
        array_delimiter: str = ";",
        encoding: str | None = None,
        guess_types: bool | None = None,
        trim: bool | None = None,
        null: Texts = (),
        dates: str | None = None,
        vectors: Texts = (),
        id_type: str | None = None,
        id_property: str | None = None,
        match: Match = None,
        name: str | None = None,
        update: bool = False,
        append: bool = False,
        keep_missing: bool = False,
        delete_many: bool = False,
        delete_links: bool = False,
        retype: Texts = (),
        bad_rows: PathLike | None = None,
        bad_tolerance: int = 0,
        resume: bool | None = None,
        progress: Report = None,
    ) -> Imported:
        """Load a graph from Parquet, Arrow IPC or Feather files, with the headers and arguments of ``import_csv``.

        A data frame can take the place of a file, and ``directory`` may be an export of Kuzu or Ladybug. It may also
        be a SQLite file or the URL of a database, whose tables come in with the keys that it declares.
        ``encoding`` is that of the texts in a SQLite file which are not UTF-8.

        An untyped column such as ``name`` follows its Arrow type. Strings in a typed column such as ``born:date`` are
        parsed as in CSV. Other strings stay strings unless ``guess_types``, ``dates`` or ``vectors`` says otherwise.

        Raises:
            MissingExtra: pyarrow is not installed, or for a URL the extra ``sql``.
            ArgumentError, TooManyBadRows, ConstraintError: see ``import_csv``.
        """
        from .import_options import ImportOptions
        from .inputs import table_input

        given = ImportOptions.among(locals())
        return self._import(partial(table_input, directory, nodes, relationships, given), given.run())

    @_reading_files
    @_committing
    @_forwarded_to_holder
    def import_jsonl(
        self,
        path: PathLike | Sequence[PathLike] | None = None,
        *,
        label: str | Sequence[str] | None = None,
        nodes: FileGroups = None,
        relationships: FileGroups = None,
        key: Texts = (),
        source: Texts = (),
        target: Texts = (),
        foreign_keys: Texts = (),
        guess_links: bool = False,
        index: bool = False,
        dry_run: bool = False,
        save_plan: PathLike | None = None,
        match: Match = None,
        encoding: str | None = None,
        guess_types: bool | None = None,
        trim: bool | None = None,
        null: Texts = (),
        dates: str | None = None,
        vectors: Texts = (),
        id_type: str | None = None,
        id_property: str | None = None,
        name: str | None = None,
        update: bool = False,
        append: bool = False,
        keep_missing: bool = False,
        delete_many: bool = False,
        delete_links: bool = False,
        retype: Texts = (),
        bad_rows: PathLike | None = None,
        bad_tolerance: int = 0,
        resume: bool | None = None,
        progress: Report = None,
    ) -> Imported:
        """Load a graph from JSON lines, an array or an object, as APOC, D3, NetworkX or pandas write them.

        ``path`` is one or more files, optionally gzipped. A plain object is a node with ``label``, by default the
        file's name, and its flattened members are the properties. An object with several arrays of objects is a set of
        tables, of which ``shop.json/orders`` names one. The other arguments are those of ``import_csv``, but
        strings stay strings unless ``guess_types``, ``dates`` or ``vectors`` says otherwise.

        Raises:
            ArgumentError, TooManyBadRows, ConstraintError: see ``import_csv``.
        """
        from .import_options import ImportOptions
        from .inputs import json_input

        given = ImportOptions.among(locals())
        return self._import(partial(json_input, path, label, nodes, relationships, given), given.run())

    @_reading_files
    @_committing
    @_forwarded_to_holder
    def import_graphml(
        self,
        path: PathLike | Sequence[PathLike],
        *,
        dry_run: bool = False,
        encoding: str | None = None,
        guess_types: bool | None = None,
        trim: bool | None = None,
        null: Texts = (),
        dates: str | None = None,
        vectors: Texts = (),
        id_type: str | None = None,
        id_property: str | None = None,
        name: str | None = None,
        update: bool = False,
        append: bool = False,
        keep_missing: bool = False,
        delete_many: bool = False,
        delete_links: bool = False,
        retype: Texts = (),
        bad_rows: PathLike | None = None,
        bad_tolerance: int = 0,
        resume: bool | None = None,
        progress: Report = None,
    ) -> Imported:
        """Load a graph from GraphML, as Neo4j, TinkerPop, NetworkX, igraph, yEd and Gephi write it.

        ``path`` is one or more files, each with its own id space. The other arguments are those of ``import_jsonl``.

        Raises:
            ArgumentError: a file is not GraphML or declares XML entities. See also ``import_csv``.
        """
        from .import_options import ImportOptions
        from .inputs import graphml_input

        given = ImportOptions.among(locals())
        return self._import(partial(graphml_input, path, given), given.run())

    @_reading_files
    @_committing
    @_forwarded_to_holder
    def import_documents(
        self,
        directory: PathLike,
        *,
        index: bool = False,
        dry_run: bool = False,
        save_plan: PathLike | None = None,
        encoding: str | None = None,
        name: str | None = None,
        update: bool = False,
        append: bool = False,
        keep_missing: bool = False,
        delete_many: bool = False,
        delete_links: bool = False,
        bad_rows: PathLike | None = None,
        bad_tolerance: int = 0,
        resume: bool | None = None,
        progress: Report = None,
    ) -> Imported:
        """Load a folder of Markdown, text, PDF, Word and HTML files as ``(:Passage)-[:PART_OF]->(:Document)``.

        A document has its ``path`` in the folder, and a ``title``. A passage has an ``id``, its ``document``,
        ``heading`` and ``text``, and its ``first_line`` and ``last_line`` or its ``page``. The id stays while the text
        does. A file that cannot be read is a bad row. The arguments are those of ``import_csv``.

        Raises:
            MissingExtra: PDF, Word and HTML files need the extra ``documents``.
            ArgumentError, TooManyBadRows, ConfigurationError: see ``import_csv``.
        """
        from .import_options import ImportOptions
        from .inputs import document_input

        given = ImportOptions.among(locals())
        return self._import(partial(document_input, directory, given), given.run())

    @_reading_files
    @_committing
    @_forwarded_to_holder
    def import_plan(
        self,
        path: PathLike,
        *,
        database: PathLike | None = None,
        dry_run: bool = False,
        name: str | None = None,
        update: bool = False,
        append: bool = False,
        keep_missing: bool = False,
        delete_many: bool = False,
        delete_links: bool = False,
        retype: Texts = (),
        bad_rows: PathLike | None = None,
        bad_tolerance: int = 0,
        resume: bool | None = None,
        progress: Report = None,
    ) -> Imported:
        """Load the graph that a plan describes, such as one that ``save_plan`` wrote and a person has edited.

        Nothing is guessed but the types of columns. ``database`` replaces the SQLite file or the URL that the plan
        names, which is saved without its password. The other arguments are those of ``import_csv``.

        Raises:
            ArgumentError: a line of the plan is wrong, or does not fit the files. Nothing is then loaded.
            TooManyBadRows, ConstraintError: see ``import_csv``.
        """
        from dataclasses import replace

        from .import_options import ImportOptions
        from .inputs import plan_input
        from .mapping.plan_file import load

        given = ImportOptions.among(locals())
        plan = load(os.fspath(path))
        if database is not None and plan.settings.database is None:
            raise ConfigurationError(f"{path} is a plan for files, so give no database beside it.")
        return self._import(partial(plan_input, plan, database), replace(given, match=plan.settings.match).run())

    def _import(self, open_input: Callable[[Opening], Input], run: Run) -> Imported:
        from contextlib import ExitStack

        from .inputs import Opening
        from .running import run_import

        graph, outputs = self._graph(), [path for path in (run.bad_rows, run.save_plan) if path is not None]
        with self._importing(outputs), ExitStack() as resources:
            return run_import(graph, lambda types: open_input(Opening(run.notes, resources, types)), run)
