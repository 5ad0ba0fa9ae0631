"""Validate the OPTIONS of an index or constraint, at compile time if they are literals.

A definition is logged before its index is built, so an invalid one must never reach the log. Neo4j settings that have
no effect here are accepted with a notification, so that existing schema scripts keep working. Any other setting is an
error, because ignoring a misspelt one would silently give wrong results.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, TypeAlias

from msgspec import Struct

from memoradb.core import limits
from memoradb.core.errors import SemanticError
from memoradb.core.semantics import type_name
from memoradb.core.values import Value
from memoradb.storage.view import IndexKind

from ..notifications import NotificationKind, Remark
from ..syntax import ast as a
from ..syntax import ast_expr as e
from ..syntax.suggest import did_you_mean
from ..syntax.walk import walk


class _Setting(Struct, frozen=True):
    """The specification of one ``indexConfig`` key."""

    takes: str
    """Description of the accepted values, for error messages."""
    accepts: Callable[[Value], bool]
    option: str | None = None
    """The name in ``IndexDefinition.options``; None for a setting without effect."""
    default: Value = None


def _is_boolean(value: Value) -> bool:
    return type(value) is bool


def _is_similarity(value: Value) -> bool:
    return type(value) is str and value.lower() in ("cosine", "euclidean")


def _is_graph_setting(value: Value) -> bool:
    return type(value) is int and 2 <= value <= 512


def _is_name(value: Value) -> bool:
    return type(value) is str and value != ""


def _is_factor(value: Value) -> bool:
    return type(value) in (int, float) and value >= 1


def _are_names(value: Value) -> bool:
    return type(value) is list and all(map(_is_name, value))


def _analyzers() -> list[str]:
    from memoradb.storage.text.analyzer import ANALYZERS  # imported lazily: few statements need it

    return list(ANALYZERS)


def _are_stop_words(value: Value) -> bool:
    from memoradb.storage.text.stop_words import STOP_LISTS

    if type(value) is str:
        return value in STOP_LISTS
    return _are_names(value) and len(value) <= limits.STOP_WORDS_MAX and all(len(word) <= 100 for word in value)


def _are_weights(value: Value) -> bool:
    return type(value) is dict and all(type(one) in (int, float) and 0.001 <= one <= 1_000 for one in value.values())


def _are_neighbours(value: Value) -> bool:
    if type(value) is not dict or not _is_name(value.get("type")) or not value.keys() <= {"type", "before", "after"}:
        return False
    return _are_shares(value.get("before", [])) and _are_shares(value.get("after", []))


def _are_shares(value: Value) -> bool:
    return type(value) is list and len(value) <= 4 and all(type(one) in (int, float) and 0 < one <= 1 for one in value)


_NEIGHBOURS: Final = "a map like {type: 'NEXT', before: [0.7], after: [0.4]} with up to 4 shares in (0, 1] each way"
_TRUTH: Final = _Setting("true or false", _is_boolean)
_EXTENT: Final = _Setting("a list of numbers", lambda value: type(value) is list)
_STOP_WORDS: Final = f"a language, 'none' or a list of up to {limits.STOP_WORDS_MAX} words"
_OF_GRAPHS: Final = "a whole number between 2 and 512"

_SETTINGS: Final[dict[IndexKind, dict[str, _Setting]]] = {
    IndexKind.VECTOR: {
        "vector.dimensions": _Setting("a whole number", lambda value: type(value) is int, "dimensions"),
        "vector.similarity_function": _Setting("'cosine' or 'euclidean'", _is_similarity, "similarity", "cosine"),
        "vector.hnsw.m": _Setting(_OF_GRAPHS, _is_graph_setting, "m"),
        "vector.hnsw.ef_construction": _Setting(_OF_GRAPHS, _is_graph_setting, "ef_construction"),
        "vector.default_search_expansion_factor": _Setting("a number of 1 or more", _is_factor),
        "vector.quantization.enabled": _TRUTH,
        "vector.quantization.type": _Setting("the name of a quantization", _is_name),
    },
    IndexKind.FULLTEXT: {
        "fulltext.analyzer": _Setting("an analyzer's name", lambda value: value in _analyzers(), "analyzer", "english"),
        "fulltext.stop_words": _Setting(_STOP_WORDS, _are_stop_words, "stop_words"),
        "fulltext.scale": _Setting("'lucene' or 'okapi'", lambda value: value in ("lucene", "okapi"), "scale"),
        "fulltext.eventually_consistent": _TRUTH,
        "fulltext.weights": _Setting("a map from properties to numbers from 0.001 to 1000", _are_weights, "weights"),
        "fulltext.passages": _Setting("true or false", _is_boolean, "passages"),
        "fulltext.neighbours": _Setting(_NEIGHBOURS, _are_neighbours, "neighbours"),
        "fulltext.partition": _Setting("the name of a property", _is_name, "partition"),
        "fulltext.stored": _Setting("a list of property names", _are_names, "stored"),
    },
    IndexKind.POINT: {
        f"spatial.{system}.{end}": _EXTENT
        for system in ("cartesian", "cartesian-3d", "wgs-84", "wgs-84-3d")
        for end in ("min", "max")
    },
}

_PLAIN_FULLTEXT: Final[dict[str, Value]] = {"fulltext.stop_words": "none", "fulltext.scale": "lucene"}
"""The settings of a full-text index that has none with an effect.

Libraries for Neo4j create such indexes on names, like *Will* or *IT*, and compare the scores with thresholds. The
settings are stored in the definition, so indexes of earlier releases and their ``createStatement`` keep their meaning.
"""

Command: TypeAlias = a.CreateIndex | a.CreateConstraint


def index_options(command: Command, kind: IndexKind) -> tuple[tuple[str, Value], ...]:
    """Convert the OPTIONS of a command to the options of an ``IndexDefinition``.

    Raises:
        SemanticError: a key is unknown or a value is invalid.
    """
    config = _config(command)
    known = _SETTINGS.get(kind, {})
    what = "A constraint" if kind.is_constraint else f"A {kind.value} index"
    unknown = [name for name in config if name not in known]
    if unknown:
        name = min(unknown)
        allowed = [name for name, setting in known.items() if setting.option is not None]
        hint = f"Its settings are {', '.join(f'`{name}`' for name in allowed)}." if allowed else "Leave OPTIONS out."
        hint = did_you_mean(name, list(known)) or hint
        raise SemanticError(f"{what} has no setting `{name}`.", span=command.span, hint=hint)
    if "vector.dimensions" in config:
        _check_dimensions(config["vector.dimensions"], command)
    if kind is IndexKind.FULLTEXT and all(known[name].option is None for name in config):
        config |= _PLAIN_FULLTEXT
    found: list[tuple[str, Value]] = []
    for name, setting in known.items():
        value = config.get(name, setting.default)
        if name in config and not setting.accepts(value):
            raise _not_taken(name, value, setting, command)
        if setting.option is not None and value is not None:
            found.append((setting.option, value.lower() if setting.option == "similarity" else value))
    return tuple(found)


def _check_dimensions(dimensions: Value, command: Command) -> None:
    if type(dimensions) is not int or not 1 <= dimensions <= limits.VECTOR_DIMENSIONS_MAX:
        raise SemanticError(
            f"A vector index needs `vector.dimensions` between 1 and {limits.VECTOR_DIMENSIONS_MAX}.",
            span=command.span,
            hint="OPTIONS {indexConfig: {`vector.dimensions`: 384, `vector.similarity_function`: 'cosine'}}",
        )


def _not_taken(name: str, value: Value, setting: _Setting, command: Command) -> SemanticError:
    shown = repr(value) if type(value) in (str, int, float) else type_name(value)
    hint = None
    if setting.option == "analyzer":
        hint = did_you_mean(str(value), _analyzers())
        hint = hint or "Write 'standard', or another that CALL db.index.fulltext.listAvailableAnalyzers() lists."
    return SemanticError(f"`{name}` is {setting.takes}, not {shown}.", span=command.span, hint=hint)


def remarks_on_options(command: a.SchemaCommand) -> tuple[Remark, ...]:
    """Return a remark for each setting that is valid but has no effect."""
    if not isinstance(command, Command) or command.options is None or not is_constant(command.options):
        return ()
    settings = (setting for of_kind in _SETTINGS.values() for setting in of_kind.items())
    idle = {name for name, setting in settings if setting.option is None}
    return tuple(
        Remark(NotificationKind.OPTION_WITHOUT_EFFECT, f"`{name}` has no effect here.", command.options.span)
        for name in _config(command)
        if name in idle
    )


def _config(command: Command) -> dict[str, Value]:
    """Return the ``indexConfig`` map of a command.

    A full-text setting may also stand directly in OPTIONS, without its prefix: ``OPTIONS {partition: 'space'}``.
    ``indexProvider`` selects an implementation in Neo4j. It is ignored, since each index kind has only one here.
    """
    options = _constant(command.options)
    if not isinstance(options, dict):
        raise _no_map(command)
    short = {name.removeprefix("fulltext."): name for name in _SETTINGS[IndexKind.FULLTEXT]}
    for key in options:
        if key not in ("indexConfig", "indexProvider", *short):
            hint = did_you_mean(key, ["indexConfig", *short]) or "OPTIONS {indexConfig: {...}}"
            raise SemanticError(f"OPTIONS has no key `{key}`.", span=command.span, hint=hint)
    config, provider = options.get("indexConfig", {}), options.get("indexProvider", "")
    if type(provider) is not str:
        raise SemanticError(f"`indexProvider` is a string, not {type_name(provider)}.", span=command.span)
    if not isinstance(config, dict):
        raise _no_map(command)
    return {short[key]: value for key, value in options.items() if key in short} | config


def _no_map(command: Command) -> SemanticError:
    span = command.span if command.options is None else command.options.span
    return SemanticError("The options of an index are a map.", span=span, hint="OPTIONS {indexConfig: {...}}")


def is_constant(options: e.Expression | None) -> bool:
    """Return whether options consist of literals alone, and can be checked before the statement runs."""
    return options is None or all(isinstance(part, (e.Literal, e.MapLiteral, e.ListLiteral)) for part in walk(options))


def _constant(expr: e.Expression | None) -> Value:
    """Evaluate an option that ``is_constant``."""
    match expr:
        case None:
            return {}
        case e.Literal(value):
            return value
        case e.MapLiteral(entries):
            return {k: _constant(v) for k, v in entries}
        case e.ListLiteral(items):
            return [_constant(i) for i in items]
        case _:
            raise AssertionError("its value takes its place first")
