"""Vector and spatial functions."""

from __future__ import annotations

import reprlib

from memoradb.core.errors import ArgumentError, TypeMismatch
from memoradb.core.scalars import spatial, vectors
from memoradb.core.scalars.spatial import Point
from memoradb.core.scalars.vectors import Vector
from memoradb.core.semantics import type_name
from memoradb.core.values import Value

from ..types import Type
from .registry import DIRECTION, function, safe

_V = Type.LIST | Type.VECTOR
_ON_DIRECTIONS = (safe(DIRECTION, DIRECTION, result=Type.FLOAT),)


@function("vector.similarity.cosine", (_V, _V), Type.FLOAT, safe_on=_ON_DIRECTIONS)
def _cosine(a: Value, b: Value) -> Value:
    """The cosine similarity of two vectors, scaled from 0 (opposite) to 1 (same direction)."""
    return vectors.cosine_similarity(a, b)


@function("vector.similarity.euclidean", (_V, _V), Type.FLOAT, safe_on=_ON_DIRECTIONS)
def _euclidean(a: Value, b: Value) -> Value:
    """The Euclidean similarity of two vectors: 1 / (1 + squared distance)."""
    return vectors.euclidean_similarity(a, b)


@function("vector", (_V | Type.STRING, Type.INTEGER, Type.STRING), Type.VECTOR, required=1)
def _vector(x: Value, dimension: Value = None, coordinate_type: Value = "FLOAT32") -> Value:
    """A vector from a list of numbers or a string, with optional dimension and element type (only FLOAT32)."""
    elements = vectors.parse_elements(x) if type(x) is str else vectors.as_floats(x, "vector()")
    if dimension is not None and (type(dimension) is not int or dimension != len(elements)):
        raise ArgumentError(f"vector() was given {len(elements)} numbers for a dimension of {reprlib.repr(dimension)}.")
    if coordinate_type not in ("FLOAT32", "FLOAT"):
        raise ArgumentError(
            f"vector() makes vectors of FLOAT32, not of {reprlib.repr(coordinate_type)}.",
            hint="Write FLOAT32, or keep the exact values in a list of numbers.",
        )
    vector = Vector(tuple(elements))
    # FLOAT means 64 bits everywhere else.
    if coordinate_type == "FLOAT" and vector.elements != tuple(elements):
        given, kept = next(pair for pair in zip(elements, vector.elements, strict=True) if pair[0] != pair[1])
        raise ArgumentError(
            f"Vectors have 32-bit numbers, and FLOAT has 64 bits: {given} would become {kept}.",
            hint="Write FLOAT32 to round them, or keep the exact values in a list of numbers.",
        )
    return vector


@function("vector_dimension_count", (Type.VECTOR,), Type.INTEGER)
def _dimension_count(x: Value) -> Value:
    """The number of dimensions of a vector."""
    if type(x) is not Vector:
        raise TypeMismatch(f"vector_dimension_count() takes a vector, not {type_name(x)}.")
    return len(x)


@function("vector_norm", (_V, Type.STRING), Type.FLOAT, required=1)
def _norm(x: Value, metric: Value = "EUCLIDEAN") -> Value:
    """The norm of a vector: EUCLIDEAN or MANHATTAN."""
    return vectors.norm(x, metric)


@function("vector_distance", (_V, _V, Type.STRING), Type.FLOAT, required=2)
def _vector_distance(a: Value, b: Value, metric: Value = "EUCLIDEAN") -> Value:
    """The distance between two vectors: EUCLIDEAN, EUCLIDEAN_SQUARED, MANHATTAN, COSINE, DOT or HAMMING."""
    return vectors.distance(a, b, metric)


@function("point", (Type.MAP,), Type.POINT)
def _point(x: Value) -> Value:
    """A point, from a map of coordinates."""
    if not isinstance(x, dict):
        raise TypeMismatch(f"point() takes a map, not {type_name(x)}.")
    return spatial.point_from_map(x)


@function("point.distance", (Type.POINT, Type.POINT), Type.FLOAT, aliases=("distance",))
def _distance(a: Value, b: Value) -> Value:
    """The distance between two points: in metres if geographic, otherwise in coordinate units."""
    if not isinstance(a, Point) or not isinstance(b, Point):
        return None
    return spatial.distance(a, b)


@function("point.withinBBox", (Type.POINT, Type.POINT, Type.POINT), Type.BOOLEAN)
def _within(point: Value, low: Value, high: Value) -> Value:
    """Whether a point lies in the box between two corners."""
    if not isinstance(point, Point) or not isinstance(low, Point) or not isinstance(high, Point):
        return None
    return spatial.within_box(point, low, high)
