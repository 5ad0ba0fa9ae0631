"""Make mutants of a file with Cosmic Ray's operators, and with one that leaves a call out."""

from __future__ import annotations

import ast
import random
import warnings
from collections import defaultdict
from collections.abc import Iterator
from typing import Any, NamedTuple

import parso
from cosmic_ray import plugins
from cosmic_ray.ast import ast_nodes, get_ast
from cosmic_ray.mutating import mutate_code
from cosmic_ray.operators.operator import Example, Operator

from .functions import functions_of


class RemoveCall(Operator):
    """Replaces a statement that only calls something, such as a check or a sync, by ``pass``."""

    def mutation_positions(self, node: Any) -> Iterator[Any]:
        is_statement = node.parent is not None and node.parent.type == "simple_stmt"
        if is_statement and node.type in ("atom_expr", "power") and node.get_last_leaf().value == ")":
            yield node.start_pos, node.end_pos

    def mutate(self, node: Any, index: int) -> Any:
        return parso.python.tree.Keyword("pass", node.start_pos, prefix=node.get_first_leaf().prefix)

    @classmethod
    def examples(cls) -> tuple[Example, ...]:
        return (Example("file.sync()\n", "pass\n"),)


class Site(NamedTuple):
    """A place in a file that can be mutated, with each operator that applies and the number of its occurrence."""

    path: str
    line: int
    choices: list[tuple[Operator, int]]


class Mutant(NamedTuple):
    """A file with one change."""

    path: str
    line: int
    source: str


def sites_of(path: str, source: str) -> list[Site]:
    """Return the places in the bodies of functions, apart from annotations and assertions, which decide nothing."""
    lines = frozenset[int]().union(*(function.lines for function in functions_of(source).values()))
    inert = list(_inert_spans(source))
    kinds = [kind for kind in map(plugins.get_operator, sorted(plugins.operator_names())) if not kind.arguments()]
    nodes = list(ast_nodes(get_ast(source)))
    choices = defaultdict[Any, list[tuple[Operator, int]]](list)
    for operator in (*(kind() for kind in kinds), RemoveCall()):
        spans = (span for node in nodes for span in operator.mutation_positions(node))
        for occurrence, (start, end) in enumerate(spans):
            if start[0] in lines and not any(first <= start < last for first, last in inert):
                choices[start, end].append((operator, occurrence))
    return [Site(path, start[0], choices[start, end]) for start, end in sorted(choices)]


def _inert_spans(source: str) -> Iterator[tuple[tuple[int, int], tuple[int, int]]]:
    for node in ast.walk(ast.parse(source)):
        inert: Any = getattr(node, "annotation", None) or getattr(node, "returns", None)
        if isinstance(node, ast.Assert):
            inert = node
        if inert is not None:
            yield (inert.lineno, inert.col_offset), (inert.end_lineno, inert.end_col_offset)


def mutant_at(site: Site, source: str, rng: random.Random) -> Mutant | None:
    """Apply one of a site's operators, so that a `+` with eleven replacements counts no more than an `and`."""
    mutated = mutate_code(source, *rng.choice(site.choices))
    try:
        with warnings.catch_warnings(action="error"):  # as for `is "text"`, which any import would catch
            compile(mutated or source, site.path, "exec")
        is_changed = ast.dump(ast.parse(mutated or source)) != ast.dump(ast.parse(source))
    except SyntaxError:
        return None
    return Mutant(site.path, site.line, mutated) if is_changed else None
