"""Draw a small graph as SVG, without scripts, so that saved notebooks show it too."""

from __future__ import annotations

import cmath
from collections import Counter
from collections.abc import Iterator, Mapping
from html import escape
from itertools import cycle, islice
from typing import Final

import numpy as np

from memoradb.core.spans import truncated
from memoradb.core.values import Node, Relationship

from .captions import caption, caption_keys
from .graphs import Graph
from .notation import cell
from .tables import PREVIEW_CHARACTERS

NODES_MAX: Final = 100
RELATIONSHIPS_MAX: Final = 300
CAPTIONED_MAX: Final = 40
"""Relationships show their type only up to this number; more captions would cover each other."""

_COLOURS: Final = ("#4e79a7", "#f28e2b", "#59a14f", "#e15759", "#b07aa1", "#76b7b2", "#edc948", "#9c755f")
_RADIUS, _MARGIN, _SPACING = 11, 80, 100
_ARROW: Final = (
    '<marker id="memoradb-arrow" markerWidth="8" markerHeight="8" refX="8" refY="4" orient="auto">'
    '<path d="M0 0L8 4L0 8z" fill="#888"/></marker>'
)


def drawable(graph: Graph, nodes_max: int, relationships_max: int) -> tuple[dict[int, Node], list[Relationship]]:
    """Return as many of a graph's first elements as a picture can hold."""
    nodes = dict(islice(graph.nodes.items(), nodes_max))
    return nodes, [e for e in graph.relationships.values() if e.start in nodes and e.end in nodes][:relationships_max]


class Picture(str):
    """SVG text that a notebook shows as a picture."""

    def _repr_html_(self) -> str:
        return str(self)


def picture(graph: Graph, captions: Mapping[str, str]) -> str:
    """Return a picture of the first elements of a graph. Colours stand for labels, and tooltips show properties."""
    nodes, edges = drawable(graph, NODES_MAX, RELATIONSHIPS_MAX)
    automatic = caption_keys(nodes.values())
    places = _layout(list(nodes), edges)
    colours = dict(zip(dict.fromkeys(node.labels for node in nodes.values()), cycle(_COLOURS)))
    shapes = list(_arrows(edges, places))
    for id, node in nodes.items():
        at, fill = places[id], colours[node.labels]
        shapes.append(
            f'<circle cx="{at.real:.0f}" cy="{at.imag:.0f}" r="{_RADIUS}" fill="{fill}">{_tip(node)}</circle>'
        )
        key = next((captions[label] for label in node.labels if label in captions), None)
        if key not in node.properties:
            key = automatic[id]
        shapes.append(_text(at + (_RADIUS + 14) * 1j, caption(node, key), 12))
    width = round(max(at.real for at in places.values())) + _MARGIN
    height = round(max(at.imag for at in places.values())) + _MARGIN
    if len(nodes) < len(graph.nodes) or len(edges) < len(graph.relationships):
        shapes.append(_text(complex(width / 2, height - 10), "Only a part is shown.", 12))
    return (
        f'<svg xmlns="http://www.w3.org/2000/svg" role="img" aria-label="The result as a graph" width="{width}" '
        f'viewBox="0 0 {width} {height}" style="max-width:100%" font-family="sans-serif" text-anchor="middle" '
        f'fill="currentColor" class="tex2jax_ignore mathjax_ignore">{_ARROW}{"".join(shapes)}</svg>'
    )


def _layout(ids: list[int], edges: list[Relationship]) -> dict[int, complex]:
    """Place nodes by Fruchterman and Reingold's forces. Points are complex numbers."""
    order = np.arange(len(ids))
    linked = np.zeros((len(ids), len(ids)))
    for edge in edges:
        start, end = ids.index(edge.start), ids.index(edge.end)
        linked[start, end] = linked[end, start] = 1
    places = np.asarray(np.sqrt(order + 1) * np.exp(2.4j * order), np.complex128)  # a spiral, so that no two coincide
    for step in np.geomspace(2, 0.01, 200):
        apart = places[:, None] - places
        distance = np.abs(apart) + 1e-6
        gravity = 0.4 * np.real(places) + 1j * np.imag(places)  # keeps components together, in a wide shape
        force = (apart * (1.5 / distance**2 - linked * distance / 2)).sum(axis=1) - gravity
        places += force / np.maximum(np.abs(force) / step, 4)
    places = (places - complex(np.real(places).min(), np.imag(places).min())) * _SPACING * len(ids) ** -0.15
    return dict(zip(ids, (places + complex(_MARGIN, _MARGIN)).tolist(), strict=True))


def _arrows(edges: list[Relationship], places: dict[int, complex]) -> Iterator[str]:
    """Yield a curve for each relationship. Parallel ones bend further and further."""
    drawn = Counter[tuple[int, int]]()
    for edge in edges:
        drawn[edge.start, edge.end] += 1
        start, end, rank = places[edge.start], places[edge.end], drawn[edge.start, edge.end]
        if edge.start == edge.end:
            first, second = (start + complex(side, -35 - 18 * rank) for side in (-35, 35))
        else:
            first, second = (start + (end - start) * complex(part, 0.2 * rank - 0.1) for part in (1 / 3, 2 / 3))
        start += cmath.rect(_RADIUS, cmath.phase(first - start))
        end += cmath.rect(_RADIUS, cmath.phase(second - end))
        curve = "M{}C{} {} {}".format(*(f"{at.real:.0f},{at.imag:.0f}" for at in (start, first, second, end)))
        yield f'<path d="{curve}" fill="none" stroke="#888" marker-end="url(#memoradb-arrow)">{_tip(edge)}</path>'
        if len(edges) <= CAPTIONED_MAX:
            yield _text((start + end + 3 * (first + second)) / 8 - 3j, edge.type, 9)


def _tip(element: Node | Relationship) -> str:
    return f"<title>{escape(truncated(cell(element), PREVIEW_CHARACTERS))}</title>"


def _text(at: complex, text: str, size: int) -> str:
    return f'<text x="{at.real:.0f}" y="{at.imag:.0f}" font-size="{size}">{escape(truncated(cell(text), 22))}</text>'
