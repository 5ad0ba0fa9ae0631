"""The ``memoradb import`` and ``memoradb export`` commands."""

from __future__ import annotations

import itertools
import os
import re
from collections.abc import Sequence
from contextlib import nullcontext
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import click
from click.core import ParameterSource

from memoradb.core.text.printable import printable

from .options import IMPORTED, DatabasePath, LocalPath, target_options

if TYPE_CHECKING:
    from memoradb.database import Database

FORMATS = ("csv", "parquet", "arrow", "jsonl", "graphml")
_DOCUMENTS: Final = "documents"
_TABLES = ("parquet", "arrow")
_PLAN_ENDING: Final = ".toml"
_WITH_PLAN: Final = (
    *(
        "sources",
        "data",
        "url",
        "token",
        "token_file",
        "user",
        "ca_file",
        "dry_run",
        "bad_rows",
        "bad_tolerance",
        "resume",
    ),
    *("name", "update", "append", "keep_missing", "delete_many", "delete_links", "retype"),
)
"""The parameters that a plan does not replace."""
_LINKS: Final = ("key", "source", "target", "foreign_keys")
_FORMAT_NAMES: Final = {"csv": "CSV", "parquet": "Parquet", "arrow": "Arrow", "jsonl": "JSON", "graphml": "GraphML"}
_BAD_TOLERANCE: Final = 1_000
"""Bad rows that Neo4j's import tool skips."""
_NEO4J_NAMES: Final = {"--input-encoding": "--encoding", "--report-file": "--bad-rows"}
_NEO4J_SWITCHES: Final[dict[str, dict[str, list[str]]]] = {
    "--ignore-empty-strings": {"true": ["--null", ""], "false": []},
    "--trim-strings": {"true": ["--trim"], "false": ["--no-trim"]},
    "--multiline-fields": {"true": ["--multiline-fields"], "false": ["--no-multiline-fields"]},
    "--skip-bad-relationships": {"true": ["--bad-tolerance", str(_BAD_TOLERANCE)], "false": []},
    "--skip-duplicate-nodes": {"true": ["--bad-tolerance", str(_BAD_TOLERANCE)], "false": []},
    "--overwrite-destination": {"false": []},
}
"""Our options for each value of a switch of Neo4j's import tool. A switch without a value is true."""
_NEO4J_REFUSALS: Final = {
    "--overwrite-destination": "Leave it out. Add --update instead, or name a new directory with --data.",
}
"""What to do instead of the other values of those switches."""


class _ImportCommand(click.Command):
    """Also reads the spellings of Neo4j's import tool, without listing each option twice in the help."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        options = [one for one in self.params if isinstance(one, click.Option) and not one.is_flag]
        with_values = {name for one in options for name in one.opts}
        words, translated = iter(args), list[str]()
        for word in words:
            name, mark, value = word.partition("=")
            switch = _NEO4J_SWITCHES.get(name, {}).get(value.lower() if mark else "true")
            if word == "--":
                translated += (word, *words)
            elif switch is not None:
                # A tolerance that the command states must win, and of repeated options the last does.
                translated = switch + translated if "--bad-tolerance" in switch else translated + switch
            elif name in _NEO4J_REFUSALS:
                raise click.UsageError(f"{word} is not supported. {_NEO4J_REFUSALS[name]}", ctx)
            else:
                translated.append(_NEO4J_NAMES.get(name, name) + mark + value)
                if translated[-1] in with_values:
                    translated += itertools.islice(words, 1)  # a value, even if it looks like an option
        return super().parse_args(ctx, translated)


@click.command(name="import", cls=_ImportCommand)
@click.argument("sources", nargs=-1, type=LocalPath())
@partial(
    target_options,
    data=click.option(
        "--data", type=DatabasePath(), help=f"Database directory, created if missing; ./{IMPORTED} by default."
    ),
)
@click.option(
    "--nodes",
    multiple=True,
    metavar="[LABELS=]FILE[,FILE...]",
    help="Tables of nodes: files, sheets, folders, zip archives or patterns. The first file has the header. "
    "Write LABELS as Person:Actor. May be repeated.",
)
@click.option(
    "--relationships", multiple=True, metavar="[TYPE=]FILE[,FILE...]", help="Relationship files. May be repeated."
)
@click.option(
    "--key", multiple=True, metavar="[LABEL=]COLUMN", help="The column that identifies a table's nodes, or :ROW."
)
@click.option("--from", "source", multiple=True, metavar="[TYPE=]COLUMN[:LABEL]", help="The column of the start nodes.")
@click.option("--to", "target", multiple=True, metavar="[TYPE=]COLUMN[:LABEL]", help="The column of the end nodes.")
@click.option(
    "--foreign-key",
    "foreign_keys",
    multiple=True,
    metavar="TYPE=LABEL.COLUMN:LABEL",
    help="Make relationships from a column of a node table. May be repeated, like --key, --from and --to.",
)
@click.option("--guess-links", is_flag=True, help="Also link the columns that clearly hold the keys of other tables.")
@click.option("--index", is_flag=True, help="Create an index for each key.")
@click.option("--dry-run", is_flag=True, help="Show each label and relationship with its count, and load nothing.")
@click.option(
    "--save-plan",
    type=LocalPath(dir_okay=False, path_type=Path),
    metavar="FILE.toml",
    help="Save what a dry run shows, to edit it and then import that file.",
)
@click.option(
    "--format",
    "form",
    type=click.Choice((*FORMATS, _DOCUMENTS)),
    help="File format; inferred from the names by default.",
)
@click.option("--label", multiple=True, help="The label of the nodes, instead of the file's name. May be repeated.")
@click.option("--delimiter", help="CSV: field separator, detected by default; TAB means a tab.")
@click.option("--quote", default="auto", show_default=True, help="CSV: quote character; NONE disables quoting.")
@click.option("--array-delimiter", default=";", show_default=True, help="Tables: separator of list items and labels.")
@click.option(
    "--multiline-fields/--no-multiline-fields", default=None, help="CSV: allow line breaks in quotes (default)."
)
@click.option("--encoding", help="The encoding of files that are not Unicode, such as cp1252.")
@click.option("--guess-types/--no-guess-types", default=None, help="Guess types of text; default for plain CSV.")
@click.option("--trim/--no-trim", default=None, help="Remove spaces around values; default if a CSV header has any.")
@click.option("--skip-lines", type=click.IntRange(min=0), help="CSV: lines above the header, detected by default.")
@click.option("--null", multiple=True, metavar="TEXT", help="Text that means a missing value. May be repeated.")
@click.option("--dates", type=click.Choice(["day-first", "month-first"]), help="How to read dates like 3/4/2025.")
@click.option("--vector", "vectors", multiple=True, metavar="COLUMN", help="Store as vectors. May be repeated.")
@click.option(
    "--id-type",
    type=click.Choice(["string", "integer"], case_sensitive=False),
    help="Type of ids that are stored as properties; string by default for :ID columns.",
)
@click.option("--id-property", metavar="NAME", help="Store node ids in this property.")
@click.option(
    "--match",
    multiple=True,
    metavar="SPACE=LABEL.PROPERTY",
    help="Also look up the ids of this id space (usually a label) among existing nodes. May be repeated.",
)
@click.option("--update", is_flag=True, help="Make the graph equal the source, and keep what others have added.")
@click.option("--append", is_flag=True, help="Add the rows although the graph has the source, or some of its keys.")
@click.option("--name", metavar="TEXT", help="The name of the source, as for dated files; its path by default.")
@click.option("--keep-missing", is_flag=True, help="Update: keep the rows that the source lacks.")
@click.option("--delete-many", is_flag=True, help="Update: allow deleting over a tenth of a label or type.")
@click.option("--delete-links", is_flag=True, help="Update: allow deleting nodes that others have linked.")
@click.option("--retype", multiple=True, metavar="PROPERTY", help="Update: let its type change. May be repeated.")
@click.option("--bad-rows", type=LocalPath(dir_okay=False, path_type=Path), help="List the bad rows in this CSV file.")
@click.option(
    "--bad-tolerance", type=click.IntRange(min=0), help="The number of bad rows to leave out; none by default."
)
@click.option(
    "--resume/--no-resume",
    default=None,
    help="Continue an unfinished import (default), or take it back and start over.",
)
def import_command(
    sources: tuple[str, ...],
    data: str | None,
    url: str | None,
    token: str | None,
    nodes: tuple[str, ...],
    relationships: tuple[str, ...],
    form: str | None,
    label: tuple[str, ...],
    **options: Any,
) -> None:
    """Load tables or a graph from files, a relational database, or a folder of documents.

    SOURCES are CSV, Excel, ODS, Parquet, Arrow, JSON or GraphML files, or folders. Each row becomes a node, labelled
    with the name of its table, or a relationship if two columns such as source and target hold its endpoints. --nodes
    and --relationships overrule that. An endpoint whose label has no table gets new nodes. An option that does
    not apply to the files gets a warning. To run a Cypher script, use memoradb shell --data d < script.cypher.

    A SQLite file, or a URL such as postgresql://user@host/shop, comes in with the keys that it declares.

    For many tables, save a plan, review and edit it, and give it as the only source. A plan is saved without a
    database's password; give the whole URL after it.

    A folder of Markdown, text, PDF, Word or HTML files becomes documents and their passages.

    A source that is refused leaves the graph as it was, and one that is loaded already adds nothing. If it has changed,
    --update commits the difference. An interrupted import goes on when it is run again. With --url, this command reads
    the source and sends its rows to the server.

    \b
    Examples:
      memoradb import nodes.csv edges.csv
      memoradb import shop.db
      memoradb import shop --guess-links --save-plan shop.toml
      memoradb import --data d shop.toml
      memoradb import --data d shop.toml --update
      memoradb import shop.xlsx --foreign-key PLACED_BY=Orders.customer_id:Customers
      memoradb import --data d --nodes Person=people.csv --relationships KNOWS=knows.csv --from a --to b
      memoradb import --data d --nodes Person=people.csv --foreign-key REPORTS_TO=Person.manager:Person
      memoradb import --data d --nodes "Person=header.csv,part-1.csv.gz,part-2.csv.gz" --bad-rows bad.csv
      memoradb import --data d graph.jsonl
    """  # noqa: D301
    from memoradb.bulk.files.addresses import database_among

    from .target import opened

    if not (sources or nodes or relationships):
        raise click.UsageError("Give files or a directory, or else --nodes and --relationships.")
    if options["save_plan"] and options["save_plan"].suffix.lower() != _PLAN_ENDING:
        raise click.UsageError(f"The name of a plan ends with {_PLAN_ENDING}, by which an import knows it.")
    place = data or url or _default_place()
    if form is None and any(source.lower().endswith(_PLAN_ENDING) for source in sources):
        call = _call_for_plan(sources, options)
    elif form is None and (address := database_among(sources)):
        call = _call_for_database(address, bool(nodes or relationships or label), options)
    else:
        call = _call_for_files(sources, nodes, relationships, form, label, place, options)
    with opened(data, url, token) if url else nullcontext(place) as target:
        if call.arguments.get("dry_run") or call.arguments.get("save_plan"):
            _preview(call, target)
        else:
            _load(call, target, is_default=not (data or url))


class _Call(NamedTuple):
    """An import method of ``Database`` with its arguments."""

    operation: str
    arguments: dict[str, Any]
    needs_nodes: bool
    """Whether it refers to nodes that the database has."""


def _call_for_plan(sources: Sequence[str], options: dict[str, Any]) -> _Call:
    from memoradb.bulk.files.addresses import address_of
    from memoradb.bulk.mapping.plan_file import load

    context = click.get_current_context()
    for option in context.command.params:
        is_given = context.get_parameter_source(option.name or "") is not ParameterSource.DEFAULT
        if is_given and option.name not in _WITH_PLAN:
            raise click.UsageError(f"A plan says how to import its files, so leave out {option.opts[0]}, and edit it.")
    path = next(source for source in sources if source.lower().endswith(_PLAN_ENDING))
    others = list(sources)
    others.remove(path)
    plan = load(path)
    arguments: dict[str, Any] = {"path": Path(path), **_arguments("import_plan", "a plan", options)}
    if others and plan.settings.database is None:
        raise click.UsageError("A plan names its files, so give nothing beside it.")
    if len(others) > 1:
        raise click.UsageError("Beside this plan, give only the database that it is to read.")
    if others:
        arguments["database"] = _database_argument(address_of(others[0]))
    return _Call("import_plan", arguments, bool(plan.settings.match))


def _call_for_database(address: str, names_tables: bool, options: dict[str, Any]) -> _Call:
    from memoradb.bulk.files.addresses import not_alone

    if names_tables:
        raise not_alone(address)
    arguments = _arguments("import_tables", "a database", options)
    arguments["directory"] = _database_argument(address)
    return _Call("import_tables", arguments, bool(options["match"]))


def _database_argument(address: str) -> str | Path:
    """Return a file as a ``Path``, which another process gets as an absolute one, and a URL as it is."""
    from memoradb.bulk.files.urls import is_url

    return address if is_url(address) else Path(address)


def _call_for_files(
    sources: tuple[str, ...],
    nodes: tuple[str, ...],
    relationships: tuple[str, ...],
    form: str | None,
    label: tuple[str, ...],
    place: str,
    options: dict[str, Any],
) -> _Call:
    from memoradb.bulk.files.document_files import holds_only_documents
    from memoradb.bulk.files.file_groups import files_at, is_folder
    from memoradb.bulk.files.table_sets import tables_at

    is_alone = len(sources) == 1 and not (nodes or relationships or label)
    if form == _DOCUMENTS or (form is None and is_alone and holds_only_documents(sources[0])):
        if not is_alone:
            raise click.UsageError("Give one folder of documents. To choose their labels, save a plan and edit it.")
        arguments = _arguments("import_documents", _DOCUMENTS, options)
        return _Call("import_documents", arguments | {"directory": Path(sources[0])}, needs_nodes=False)
    forms = FORMATS if form is None else _TABLES if form in _TABLES else (form,)
    files = [file for path in sources for _, table in tables_at(path, forms, []) for file in table]
    if missing := [file for file in files if not _exists(file)]:
        may_be_database = (nodes or relationships) and re.fullmatch(r"[\w-]+", missing[0])
        way = " If it is the name of a database, leave it out: --data names the directory." if may_be_database else ""
        raise click.UsageError(f"{missing[0]} does not exist.{way}")
    files += [file for group in (*nodes, *relationships) for path in split_group(group)[1] for file in files_at(path)]
    _mention_scripts(files, place, refuses=form is None)
    in_folder = any(map(is_folder, sources))
    if in_folder and form is None:
        files = _without_descriptions(files)
    found = form or _format_of(files, None if in_folder else "csv")
    operation = "import_tables" if found in _TABLES else f"import_{found}"
    if found == "graphml" and (nodes or relationships or any(options[name] for name in _LINKS)):
        raise click.UsageError("Pass GraphML files as arguments; --nodes, --from and the like are for tables.")
    if label and (found == "graphml" or not sources):
        raise click.UsageError("--label is for tables and JSON given as arguments; or write --nodes LABEL=FILE.")
    if found == "graphml" and options["save_plan"]:
        raise click.UsageError("GraphML holds a graph, so there is no plan to save. Plans are for tables.")
    common = _arguments(operation, _FORMAT_NAMES[found], options)
    common |= {name: _groups(given) for name, given in (("nodes", nodes), ("relationships", relationships)) if given}
    if found in ("jsonl", "graphml"):
        common |= {"path": list(map(Path, sources)) or None} | ({"label": label} if label else {})
    elif label:
        common["nodes"] = [{":".join(label): Path(source)} for source in sources] + _groups(nodes)
    elif sources:
        common["directory"] = list(map(Path, sources)) if sources[1:] else Path(sources[0])
    return _Call(operation, common, bool(options["match"]))


def _without_descriptions(files: list[str]) -> list[str]:
    """Leave out the JSON and XML files beside CSV or Parquet that describe these, such as ``datapackage.json``."""
    from memoradb.bulk.files.file_groups import ending_of
    from memoradb.bulk.files.text_blocks import peek

    def is_description(file: str) -> bool:
        if ending_of(file) not in (".json", ".xml"):
            return False
        head = peek(file, 1 << 20).lstrip()
        has_rows = head.startswith("[") or re.match(r"{.*}\s*\n\s*{", head)
        return not (has_rows or "<graphml" in head)

    if all(ending_of(file) in (".json", ".jsonl", ".ndjson", ".xml", ".graphml") for file in files):
        return files
    return [file for file in files if not is_description(file)]


def _run(call: _Call, place: str | Database, doing: str, is_result: bool) -> dict[str, Any]:
    """Run an import, and print its notes, to standard output if they are all that it gives."""
    from memoradb.sharing import bulk

    from .progress import progress

    with progress(doing) as report:
        loaded = bulk.run(place, call.operation, call.arguments, report)
    for line in (*loaded.get("notes", ()), *(f"Left out {reason}" for reason in loaded.get("reasons", ()))):
        click.echo(printable(line, keep=""), err=not is_result)
    return loaded


def _preview(call: _Call, place: str | Database) -> None:
    """Show what an import would load. It creates no database."""
    import memoradb
    from memoradb.bulk.hints import shell_word

    needs_graph = call.needs_nodes or call.arguments.get("update")
    exists = not isinstance(place, str) or os.path.isdir(place)
    with nullcontext(place) if needs_graph and exists else memoradb.open(None) as database:
        counted = _run(call, database, "Reading", is_result=True)
    left_out = f", and leave out {_counted(counted['bad_rows'], 'bad row')}" if counted["bad_rows"] else ""
    if "update" in counted:
        click.echo(f"This would {_changes(counted, 'add', 'change', 'delete') or 'change nothing'}{left_out}.")
    else:
        click.echo(f"This would import {elements(counted)}{left_out}. Nothing was loaded.")
    if path := call.arguments.get("save_plan"):
        click.echo(printable(f"Review and edit the plan, and then run: memoradb import {shell_word(str(path))}"))


def _changes(done: dict[str, Any], *verbs: str) -> str:
    """Put what an update adds, changes and deletes into words, with these verbs."""
    counts = done | done["update"]
    phrases: list[str] = []
    for verb, prefix in zip(verbs, ("", "changed_", "deleted_"), strict=True):
        if some := [
            _counted(count, noun) for noun in ("node", "relationship") if (count := counts[f"{prefix}{noun}s"])
        ]:
            phrases.append(f"{verb} {' and '.join(some)}")
    return ", ".join(phrases)


def _load(call: _Call, place: str | Database, is_default: bool) -> None:
    from .progress import finished

    bad_rows = call.arguments.get("bad_rows")
    with finished() as done:
        try:
            loaded = _run(call, place, "Importing", is_result=False)
        except KeyboardInterrupt:
            click.echo("The import is unfinished. Run it again to continue.", err=True)
            raise
        left_out = f"; {_counted(loaded['bad_rows'], 'bad row')} left out" if loaded["bad_rows"] else ""
        where = f" (see {bad_rows})" if left_out and bad_rows else ""
        if "update" in loaded:
            outcome = (_changes(loaded, "added", "changed", "deleted") or "changed nothing").capitalize()
        else:
            outcome = f"Imported {elements(loaded)}"
        done(f"{outcome}{left_out}{where}")
    has_added = loaded["nodes"] or loaded["relationships"]
    if is_default and has_added:
        click.echo(
            f"The data is in ./{place}. To look at it:\n  memoradb window --data {place}\n"
            '  memoradb query "MATCH (n) RETURN n LIMIT 5"',
            err=True,
        )
    if left_out and not has_added and "update" not in loaded:
        click.get_current_context().exit(1)


@click.command(name="export")
@click.argument("target", type=LocalPath())
@click.option("--data", required=True, type=DatabasePath(exists=True), help="Directory of the database.")
@click.option("--format", "form", type=click.Choice(FORMATS), help="File format; inferred from TARGET by default.")
@click.option("--query", metavar="TEXT", help="Only the nodes, relationships and paths that this statement returns.")
@click.option("--param", "params", multiple=True, metavar="NAME=VALUE", help="Value of $NAME of the query, as JSON.")
@click.option("--transaction", type=click.IntRange(min=0), help="Export the graph as of this transaction.")
@click.option("--replace/--no-replace", default=True, help="Replace an existing file and say so (default), or fail.")
@click.option("--tables", is_flag=True, help="Write or update open tables: Parquet with Iceberg's metadata.")
@click.option("--space", "spaces", multiple=True, help="With --tables, export only this space. May be repeated.")
def export_command(
    target: str,
    data: str,
    tables: bool,
    spaces: tuple[str, ...],
    form: str | None,
    query: str | None,
    params: tuple[str, ...],
    transaction: int | None,
    replace: bool,
) -> None:
    """Write the graph to files.

    TARGET is a file for JSONL and GraphML (graph.jsonl, graph.graphml), or a new or empty directory for CSV, Parquet
    and Arrow. It must be outside the database directory. Importing the output reproduces the graph. Neo4j's import
    tool can also read the CSV files.

    With --tables, TARGET is a directory or a URL such as s3://bucket/prefix, for `memoradb query --tables` and other
    tools. A further export to it writes only what has changed, and deletes the files that it supersedes.

    No export is encrypted, even if the database is.

    \b
    Examples:
      memoradb export --data d graph.jsonl
      memoradb export --data d --format parquet tables
      memoradb export --data d --tables lake
      memoradb export --data d --query "MATCH p = (:Person)-[:KNOWS]->() RETURN p" friends.graphml
    """  # noqa: D301
    from memoradb.sharing import bulk

    from .progress import finished, progress
    from .target import parse_parameters

    if tables:
        if form or query is not None or params or transaction is not None:
            raise click.UsageError("--tables writes the current graph, without --format, --query or --transaction.")
        return _export_tables(target, data, spaces)
    if spaces:
        raise click.UsageError("--space is for --tables. `memoradb memory export --space` writes a space's memories.")
    found = form or _format_of([target])
    options: dict[str, Any] = {"query": query, "transaction": transaction}
    if query is not None:
        options["parameters"] = parse_parameters(params)
    is_one_file = found in ("jsonl", "graphml")
    if is_one_file:
        options["replace"] = replace
    replaces = is_one_file and os.path.lexists(target)
    options["path" if is_one_file else "directory"] = target and Path(target)
    with finished() as done:
        with progress("Exporting") as report:
            written = bulk.run(data, f"export_{found}", options, report)
        if replaces:
            click.echo(f"Replaced the existing {target}; --no-replace prevents that.", err=True)
        done(f"Exported {elements(written)} to {target}")


def _export_tables(target: str, data: str, spaces: tuple[str, ...]) -> None:
    from memoradb.backup.location import locate
    from memoradb.sharing import bulk

    from .progress import finished, progress

    options = {"directory": locate(target), "spaces": list(spaces) or None}
    with finished() as done:
        with progress("Exporting") as report:
            written = bulk.run(data, "export_tables", options, report)
        done(f"Exported {elements(written)} to {target}, writing {_counted(len(written['files']), 'data file')}")


def _arguments(operation: str, source_kind: str, options: dict[str, Any]) -> dict[str, Any]:
    """Return the given options as arguments of an import method, and warn of each that the method does not take.

    Defaults are left out, since the process that has the database open may be of a release that lacks an argument.
    """
    from inspect import signature

    from memoradb.bulk.hints import no_effect
    from memoradb.bulk.imports import Imports

    context = click.get_current_context()
    taken = signature(getattr(Imports, operation)).parameters
    arguments: dict[str, Any] = {}
    for option in context.command.params:
        name = option.name or ""
        if name not in options or context.get_parameter_source(name) is ParameterSource.DEFAULT:
            continue
        if name in taken:
            arguments[name] = _argument(name, options[name])
        else:
            spelling = (option.secondary_opts if options[name] is False else option.opts)[0]
            click.echo(no_effect(spelling, f"it does not apply to {source_kind}"), err=True)
    return arguments


def _argument(name: str, value: Any) -> Any:
    """Convert the value of an option from its spelling on the command line."""
    if name == "match":
        return dict(map(_match, value))
    if name == "quote" and value.upper() == "NONE":
        return None
    if name in ("delimiter", "array_delimiter", "quote"):
        if value.lower() in ("tab", "\\t"):
            return "\t"
        if re.fullmatch(r"U\+[0-9A-Fa-f]{4}", value):  # as Neo4j's import tool writes a character
            return chr(int(value[2:], 16))
    return value


def _mention_scripts(files: Sequence[str], place: str, refuses: bool) -> None:
    """Say how to load the scripts and dumps among the files. With ``refuses``, fail if there are no other files."""
    from memoradb.bulk.files.file_groups import ending_of
    from memoradb.bulk.files.foreign import instead_of_importing

    ways = [way for file in files if (way := instead_of_importing(file, ending_of(file), place))]
    if not ways:
        return
    text = printable("\n".join(ways), keep="\n")
    if refuses and len(ways) == len(files):
        raise click.UsageError(text)
    click.echo(text, err=True)


def _exists(path: str) -> bool:
    """Return whether a path names a file or a folder, or leads into an archive, a workbook or a JSON object."""
    from memoradb.bulk.files.archives import split_archive
    from memoradb.bulk.files.file_groups import split_object
    from memoradb.bulk.files.workbooks import split_workbook

    return bool(os.path.exists(path) or split_archive(path) or split_workbook(path) or split_object(path))


def _default_place() -> str:
    from memoradb.core.host.own_store import VARIABLE

    if os.path.realpath(os.path.expanduser(os.environ.get(VARIABLE, ""))) == os.path.realpath(IMPORTED):
        raise click.UsageError(f"./{IMPORTED} is your own store. To import into it, pass --data {IMPORTED}.")
    return IMPORTED


def _counted(number: int, noun: str) -> str:
    return f"{number:,} {noun}{'' if number == 1 else 's'}"


def elements(done: dict[str, Any]) -> str:
    """Put the counts of nodes and relationships into words."""
    return f"{_counted(done['nodes'], 'node')} and {_counted(done['relationships'], 'relationship')}"


def _format_of(paths: list[str], default: str | None = None) -> str:
    """Infer the format from file extensions. Raise ``UsageError`` if it is unknown or ambiguous."""
    from memoradb.bulk.files import file_groups

    found = {form for path in paths if (form := file_groups.FORMATS.get(file_groups.ending_of(path)))}
    # These endings count only in files that the command names, not in those that lie in a folder beside the tables.
    endings = set(map(file_groups.ending_of, paths))
    if default and endings <= {".txt", ".dat", ".edges", ".edgelist", ""}:
        return default
    if default and endings == {".geojson"}:
        return "jsonl"
    if found == set(_TABLES):
        return "parquet"
    if len(found) != 1:
        shown = f"several formats: {', '.join(sorted(found))}" if found else "no format"
        likely = min(found, default=default)
        example = f", as in --format {likely}" if likely else ""
        raise click.UsageError(f"The names of the files tell {shown}; --format says which it is{example}.")
    return found.pop()


def split_group(group: str) -> tuple[str, list[str]]:
    """Split ``[NAMES=]FILE[,FILE...]``."""
    from memoradb.bulk.files.foreign import refuse_url

    names, mark, files = group.partition("=")
    refuse_url(group)  # before an = or a comma in its password splits it
    refuse_url(files)
    if not mark or os.path.exists(group):
        names, files = "", group
    # A sheet's name may have a comma, but `a.zip/x.csv,a.zip/y.csv` is two files.
    is_one = os.path.exists(files) or (_exists(files) and not any(map(_exists, files.split(",")[1:])))
    return names, [files] if is_one else [file for file in files.split(",") if file]


def _groups(options: tuple[str, ...]) -> list[Any]:
    """Parse ``--nodes`` or ``--relationships`` into the file groups of ``Database.import_csv``."""
    groups: list[Any] = []
    for option in options:
        names, files = split_group(option)
        if not files:
            raise click.UsageError(f"{option!r} names no file; write [LABELS=]FILE[,FILE...].")
        groups.append({names: [Path(file) for file in files]})
    return groups


def _match(option: str) -> tuple[str, tuple[str, str]]:
    space, mark, place = option.partition("=")
    label, dot, key = place.partition(".")
    if not (mark and dot and label and key):
        raise click.UsageError(f"{option!r} is no match; write SPACE=LABEL.PROPERTY.")
    return space, (label, key)
