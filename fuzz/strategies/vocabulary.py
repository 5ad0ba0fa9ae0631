"""The labels, types, property keys, parameters and functions that generated graphs and queries use."""

from __future__ import annotations

import re
from typing import Final

from .values import Kind

LABELS: Final[tuple[str, ...]] = ("A", "B", "C")
TYPES: Final[tuple[str, ...]] = ("R", "S", "T")
KEYS: Final[dict[str, Kind]] = {
    "x": "int",
    "y": "int",
    "s": "str",
    "f": "float",
    "b": "bool",
    "l": "list of int",
    "d": "date",
    "w": "list of str",
}
"""The kind of each property key. Any property may be missing, and ``MIXED_KEY`` holds values of varying kinds."""

LOWERABLE_KEYS: Final[dict[str, Kind]] = {**KEYS, "at": "datetime", "seen": "localdatetime", "span": "duration"}
"""The keys in graphs and queries for tables, where times have SQL of their own."""

MIXED_KEY: Final = "m"
MIXED: Final[tuple[Kind, ...]] = (
    "int",
    "str",
    "float",
    "bool",
    "list of int",
    "list of float",
    "date",
    "datetime",
    "duration",
    "localtime",
    "point",
)
VECTOR_KEY: Final = "v"
"""The property that holds a two-dimensional vector for similarity searches."""

ID_KEY: Final = "id"
"""The property that holds a unique integer on each node."""

PARAMETERS: Final[dict[str, Kind]] = {
    "p": "int",
    "q": "str",
    "list": "list of int",
    "flag": "bool",
    "map": "map",
    "near": "pair",
}
"""The kind of each parameter that queries may use."""

FUNCTIONS: Final[dict[Kind, tuple[tuple[str, tuple[Kind, ...]], ...]]] = {
    "int": (
        ("size", ("list",)),
        ("size", ("str",)),
        ("abs", ("int",)),
        ("sign", ("num",)),
        ("char_length", ("str",)),
        ("character_length", ("str",)),
        ("toInteger", ("str",)),
        ("toInteger", ("float",)),
        ("toInteger", ("bool",)),
        ("toIntegerOrNull", ("scalar",)),
        ("ascii", ("str",)),
        ("length", ("path",)),
        ("head", ("list of int",)),
        ("last", ("list of int",)),
        ("timestamp", ()),
        ("vector_dimension_count", ("typed vector",)),
        ("nullIf", ("int", "int")),
        ("coalesce", ("int", "int")),
        ("path_length", ("path",)),
        ("string.indexOf", ("str", "str")),
        ("coll.indexOf", ("list of int", "int")),
        ("coll.min", ("list of int",)),
        ("coll.max", ("list of int",)),
    ),
    "float": (
        ("toFloat", ("str",)),
        ("toFloat", ("int",)),
        ("toFloatOrNull", ("scalar",)),
        ("sqrt", ("num",)),
        ("exp", ("small",)),
        ("log", ("num",)),
        ("log10", ("num",)),
        ("ln", ("num",)),
        ("coth", ("num",)),
        ("sin", ("num",)),
        ("cos", ("num",)),
        ("tan", ("num",)),
        ("cot", ("num",)),
        ("asin", ("num",)),
        ("acos", ("num",)),
        ("atan", ("num",)),
        ("atan2", ("num", "num")),
        ("sinh", ("small",)),
        ("cosh", ("small",)),
        ("tanh", ("num",)),
        ("degrees", ("num",)),
        ("radians", ("num",)),
        ("haversin", ("num",)),
        ("pi", ()),
        ("e", ()),
        ("ceil", ("num",)),
        ("ceiling", ("num",)),
        ("floor", ("num",)),
        ("round", ("num",)),
        ("round", ("num", "natural")),
        ("round", ("num", "natural", "rounding")),
        ("vector.similarity.cosine", ("vector", "vector")),
        ("vector.similarity.euclidean", ("vector", "vector")),
        ("vector_norm", ("vector",)),
        ("vector_norm", ("typed vector", "norm")),
        ("vector_distance", ("vector", "typed vector")),
        ("vector_distance", ("vector", "vector", "metric")),
        ("point.distance", ("point", "point")),
        ("distance", ("point", "point")),
        ("head", ("list of float",)),
    ),
    "str": (
        ("toString", ("scalar",)),
        ("toString", ("list of int",)),
        ("toStringOrNull", ("any",)),
        ("format", ("date", "date pattern")),
        ("format", ("datetime",)),
        ("string.join", ("list of str", "str")),
        ("string.regexReplace", ("str", "expression", "replacement")),
        ("toUpper", ("str",)),
        ("toLower", ("str",)),
        ("upper", ("str",)),
        ("lower", ("str",)),
        ("trim", ("str",)),
        ("trim", ("str", "str")),
        ("btrim", ("str",)),
        ("ltrim", ("str",)),
        ("rtrim", ("str", "str")),
        ("left", ("str", "natural")),
        ("right", ("str", "natural")),
        ("substring", ("str", "natural")),
        ("substring", ("str", "natural", "natural")),
        ("replace", ("str", "str", "str")),
        ("reverse", ("str",)),
        ("normalize", ("str",)),
        ("valueType", ("scalar",)),
        ("type", ("rel",)),
        ("head", ("list of str",)),
        ("last", ("list of str",)),
    ),
    "bool": (
        ("isEmpty", ("str",)),
        ("isEmpty", ("list",)),
        ("isEmpty", ("map",)),
        ("isNaN", ("num",)),
        ("toBoolean", ("str",)),
        ("toBoolean", ("int",)),
        ("toBooleanOrNull", ("scalar",)),
        ("point.withinBBox", ("point", "point", "point")),
        ("exists", ("property",)),
    ),
    "list of int": (
        ("range", ("natural", "small")),
        ("range", ("small", "natural", "step")),
        ("tail", ("list of int",)),
        ("reverse", ("list of int",)),
        ("toIntegerList", ("list",)),
        ("coll.sort", ("list of int",)),
        ("coll.distinct", ("list of int",)),
        ("coll.flatten", ("list of int",)),
        ("coll.insert", ("list of int", "first", "int")),
        ("coll.remove", ("filled list", "first")),
    ),
    "list of str": (
        ("split", ("str", "str")),
        ("split", ("str", "str")),
        ("tail", ("list of str",)),
        ("reverse", ("list of str",)),
        ("toStringList", ("list",)),
        ("toStringList", ("list of int",)),
    ),
    "list of float": (
        ("toFloatList", ("list",)),
        ("toFloatList", ("typed vector",)),
        ("toFloatList", ("list of int",)),
        ("tail", ("list of float",)),
        ("reverse", ("list of float",)),
    ),
    "list of bool": (("toBooleanList", ("list",)),),
    "map": (("properties", ("node",)), ("properties", ("map",)), ("properties", ("rel",))),
    "node": (("startNode", ("rel",)), ("endNode", ("rel",)), ("head", ("list of node",)), ("last", ("list of node",))),
    "rel": (("head", ("list of rel",)), ("last", ("list of rel",))),
    "list of node": (("nodes", ("path",)), ("tail", ("list of node",))),
    "list of rel": (("relationships", ("path",)), ("rels", ("path",))),
    "date": (
        ("date", ("now",)),
        ("date", ("datetime",)),
        ("date", ("written date", "date pattern")),
        ("date.statement", ("now",)),
        ("date.transaction", ("now",)),
        ("date.realtime", ("now",)),
        ("date.truncate", ("date unit", "date")),
        ("date.truncate", ("date unit", "localdatetime")),
    ),
    "localtime": (
        ("localtime", ("now",)),
        ("localtime", ("datetime",)),
        ("local_time", ("datetime",)),
        ("localtime.statement", ("now",)),
        ("localtime.transaction", ("now",)),
        ("localtime.realtime", ("now",)),
        ("localtime.truncate", ("time unit", "localtime")),
    ),
    "time": (
        ("time", ("now",)),
        ("time", ("localdatetime",)),
        ("zoned_time", ("localdatetime",)),
        ("time.statement", ("now",)),
        ("time.transaction", ("now",)),
        ("time.realtime", ("now",)),
        ("time.truncate", ("time unit", "time")),
    ),
    "localdatetime": (
        ("localdatetime", ("now",)),
        ("localdatetime", ("date",)),
        ("local_datetime", ("date",)),
        ("localdatetime.statement", ("now",)),
        ("localdatetime.transaction", ("now",)),
        ("localdatetime.realtime", ("now",)),
        ("localdatetime.truncate", ("date unit", "localdatetime")),
    ),
    "datetime": (
        ("datetime", ("now",)),
        ("datetime", ("localdatetime",)),
        ("zoned_datetime", ("localdatetime",)),
        ("datetime.statement", ("now",)),
        ("datetime.transaction", ("now",)),
        ("datetime.realtime", ("now",)),
        ("datetime.truncate", ("date unit", "datetime")),
        ("datetime.fromepoch", ("natural", "natural")),
        ("datetime.fromepochmillis", ("natural",)),
    ),
    "duration": (
        ("duration.between", ("date", "date")),
        ("duration_between", ("date", "date")),
        ("duration.between", ("localdatetime", "localdatetime")),
        ("duration.inMonths", ("date", "datetime")),
        ("duration.inDays", ("date", "date")),
        ("duration.inSeconds", ("localtime", "localtime")),
        ("duration.inSeconds", ("datetime", "datetime")),
    ),
    "point": (),
}
"""Function signatures as (name, argument kinds), grouped by result kind."""

WORDS: Final[dict[Kind, tuple[str, ...]]] = {
    "date unit": ("'day'", "'month'", "'year'", "'week'", "'quarter'", "'weekYear'", "'decade'", "'century'"),
    "time unit": ("'minute'", "'hour'", "'second'", "'day'", "'millisecond'"),
    "rounding": ("'HALF_UP'", "'UP'", "'DOWN'", "'CEILING'", "'FLOOR'", "'HALF_DOWN'", "'HALF_EVEN'"),
    "natural": ("0", "1", "2", "3", "size('ab')", "size([1, 2, 3])", "$p"),
    "small": ("1", "0", "2", "-1", "4", "-3", "$p"),
    "step": ("1", "2", "-1"),
    "now": ("",),
    "first": ("0",),
    "filled list": ("[1]", "[$p, 2]"),
    "written date": ("'04/03/2020'", "'12/11/1999'"),
    "date pattern": ("'dd/MM/yyyy'", "'MM/dd/yyyy'"),
    "expression": ("'a'", "'(.)b'", "'^'"),
    "replacement": ("''", "'x'", "'<$0>'"),
    "typed vector": ("vector([1, 2], 2, FLOAT32)", "vector([0.5, -0.5])", "vector('[3, 4]', 2, 'FLOAT32')"),
    "norm": ("EUCLIDEAN", "MANHATTAN"),
    "metric": ("EUCLIDEAN", "EUCLIDEAN_SQUARED", "MANHATTAN", "COSINE", "DOT", "HAMMING"),
    "vector": ("[1.0, 0.5]", "[0.5, -2]", "[3, 4]", "[0.0, 1.0]"),
}
"""Argument kinds that are drawn from a fixed list of expressions."""

COMPONENTS: Final[dict[Kind, tuple[str, ...]]] = {
    "date": ("year", "month", "day", "week", "quarter", "dayOfWeek", "ordinalDay", "weekYear"),
    "localtime": ("hour", "minute", "second", "millisecond", "nanosecond"),
    "time": ("hour", "minute", "offsetMinutes"),
    "localdatetime": ("year", "day", "hour", "microsecond"),
    "datetime": ("year", "minute", "epochSeconds", "epochMillis"),
    "duration": ("years", "months", "days", "seconds", "hours", "nanosecondsOfSecond", "minutesOfHour"),
}
"""Integer components of temporal values."""

UNLOWERED: Final = re.compile(
    r"(?i)shortest|rand|percentile|=~|\b(local|real)?time\b|point|\.\*,|(ascii|normalize|valueType|List|keys|_norm)\("
    r"|\b(tan|cot|asin|acos|atan2|sinh|cosh|tanh|coth|degrees|radians|haversin|distance)\(|\$(any)?\("
    r"|\b(coll\.|string\.|format\(|local_time|zoned_time)|yyyy"
)
"""Finds the forms that ``memql.lower`` usually refuses. A mistake here only changes the mix of generated queries."""
