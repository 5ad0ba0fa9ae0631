"""Choose names for the variables of a query that keep its meaning, but are likely to confuse a binder."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice, product
from typing import Final, TypeAlias

from memoradb.memql.syntax import ast as a
from memoradb.memql.syntax import ast_expr as e
from memoradb.memql.syntax.walk import walk

from .declarations import NameClash, references

Naming: TypeAlias = dict[int, str]
"""The name of each mention of a variable, by the ``id`` of its syntax node."""

_NEAREST_NAMES: Final = 3
"""The number of earlier names that are tried for a declaration. Each try resolves the whole query."""


class Renamings:
    """The legal renamings of one query: those after which every mention still has its declaration."""

    def __init__(self, query: a.Query) -> None:
        self._query = query
        self._references = references(query, {})
        self._mentions = _mentions(query)
        self._original: Naming = {id(mention): mention.name for mention in self._mentions}

    def reusing(self) -> Iterator[Naming]:
        """Give as many variables as possible a name that is mentioned shortly before their declaration."""
        places = [place for place, mention in enumerate(self._mentions) if self._is_declaration(mention)]
        # A name that one variable has taken is often illegal for its neighbour, so each gets the first choice once.
        yield self._with_earlier_names(places)
        yield self._with_earlier_names(places[::-1])

    def _with_earlier_names(self, places: list[int]) -> Naming:
        naming = self._original
        for place in places:
            earlier = dict.fromkeys(naming[id(other)] for other in reversed(self._mentions[:place]))
            for name in islice(earlier, _NEAREST_NAMES):
                if renamed := self._renamed(naming, self._mentions[place], name):
                    naming = renamed
                    break
        return naming

    def shadowing(self) -> Iterator[Naming]:
        """Rename one alias or loop variable of a projection at a time, so that it shadows a variable of the input."""
        for clause in walk(self._query):
            if not isinstance(clause, (a.With, a.Return)):
                continue
            mentions = _mentions(clause)
            declared = {id(mention): mention for mention in mentions if self._is_declaration(mention)}
            inputs: dict[str, None] = {}
            used: dict[int, e.Variable] = {}
            for mention in mentions:
                declaration = self._references.get(id(mention))
                if declaration is None or declaration not in declared:
                    inputs[mention.name] = None
                elif declaration != id(mention):
                    used[declaration] = declared[declaration]
            for name, variable in product(inputs, used.values()):
                if renamed := self._renamed(self._original, variable, name):
                    yield renamed

    def _is_declaration(self, mention: e.Variable) -> bool:
        return self._references.get(id(mention)) == id(mention)

    def _renamed(self, naming: Naming, declaration: e.Variable, name: str) -> Naming | None:
        """Return ``naming`` with one more variable renamed, or None if that would change the query's meaning."""
        own = [mention for mention in naming if self._references.get(mention) == id(declaration)]
        renamed = naming | dict.fromkeys(own, name)
        try:
            return renamed if references(self._query, renamed) == self._references else None
        except NameClash:
            return None


def _mentions(node: e.Syntax) -> list[e.Variable]:
    return [part for part in walk(node) if isinstance(part, e.Variable)]
