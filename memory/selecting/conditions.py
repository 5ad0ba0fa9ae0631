"""What each filter means: as a MemQL predicate for statements, and as a mask of passages for searches.

``selection`` declares the filters that callers see, and ``tests/memory/test_selection.py`` checks that both forms
agree. The declarations import this module, so it loads ``masks``, and with it NumPy, only for a search.

A condition without a mask of its own runs its predicate on the candidates, which is slower. A speaker is compared after
Unicode case folding, but with accents. A missing level counts as medium, a missing status as active, and a missing
space or project as the empty one. A memory without a time is in no period.

Spaces and statuses are no conditions: they choose the corpus, and so affect the scores.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, ClassVar, Final, NamedTuple

from msgspec import Struct

from memoradb.core.lazy_modules import LazyModule
from memoradb.core.temporal.datetimes import DateTime

from ..call import Call
from ..fields import to_value
from ..graph import metadata
from ..graph.names import named_nodes
from ..graph.projects import meant_project, names_under_other_homes, present_name
from ..local_time import bound
from ..schema import MEDIUM, Grade

if TYPE_CHECKING:
    from . import masks
    from .corpus import Corpus
    from .filters import Filter
else:
    masks = LazyModule(f"{__package__}.masks")

_SPEAKERS: Final = "MATCH (m:Memory) RETURN DISTINCT m.speaker"
# Unlike EXISTS, these start from the session or the topic, and read no other memory.
_IN_SESSION: Final = """\
id(m) IN COLLECT { MATCH (s:Session)<-[:IN_SESSION]-(member)
    WHERE (s.id = $session OR s.id STARTS WITH $session + ' in ')
      AND s.id IN [$session, $session + ' in ' + member.space] RETURN id(member) }"""
_IS_ABOUT: Final = "id(m) IN COLLECT { MATCH (topic)<-[:ABOUT]-(member) WHERE id(topic) IN $about RETURN id(member) }"


class Predicate(NamedTuple):
    """A MemQL predicate on the memory ``m``. Its text has no given value, since all callers share its plan."""

    text: str
    parameters: dict[str, Any]


def all_of(predicates: Iterable[Predicate], separator: str = " AND ") -> Predicate:
    """Return the conjunction of some predicates, whose parameters have different names."""
    texts: list[str] = []
    parameters: dict[str, Any] = {}
    for predicate in predicates:
        assert parameters.keys().isdisjoint(predicate.parameters)
        texts.append(predicate.text)
        parameters |= predicate.parameters
    return Predicate(separator.join(texts), parameters)


class Condition(Struct, frozen=True):
    """A filter with its value. A subclass needs a ``predicate``; its own ``mask`` only makes searches faster."""

    is_boundary: ClassVar[bool] = False
    """Whether a memory that fails may be somebody else's. Then no link leads through it, and no result quotes it."""
    keeps_threads: ClassVar[bool] = False
    """Whether it tends to select whole conversations. If not, ``context`` gives single messages instead of threads."""

    def resolve(self, call: Call, spaces: list[str] | None) -> Condition:
        """Look up what the caller's value names in some spaces, or in all. This runs once for each request."""
        return self

    def predicate(self, call: Call) -> Predicate:
        """Return the condition for a statement."""
        raise NotImplementedError

    def mask(self, corpus: Corpus) -> Filter:
        """Return the condition for a search of a corpus."""
        predicate = self.predicate(corpus.call)
        return partial(masks.satisfy, corpus, predicate.text, predicate.parameters)


# --- conditions on the value of one property


class OnProperty(Condition, frozen=True):
    """A condition that accepts some values of one property. ``browse`` can count the memories by those values."""

    def as_one_of(self, call: Call) -> OneOf:
        """Return the property and all accepted values."""
        raise NotImplementedError

    def predicate(self, call: Call) -> Predicate:
        return self.as_one_of(call).predicate(call)


class OneOf(OnProperty, frozen=True):
    """The property ``key`` has one of some values. A missing property counts as its ``default_of``."""

    key: str
    values: Sequence[Any]

    def as_one_of(self, call: Call) -> OneOf:
        return self

    def predicate(self, call: Call) -> Predicate:
        text = f"m.{self.key} IN ${self.key}"
        if default_of(self.key) in self.values:
            text = f"(m.{self.key} IS NULL OR {text})"
        return Predicate(text, {self.key: to_value(self.values)})


def default_of(key: str) -> str | int:
    """Return the value that stands for a missing property."""
    return int(MEDIUM) if key == "trust" else ""


def equal_to(key: str) -> Callable[[Any], Condition]:
    """Return the meaning of a filter that compares its value with the property ``key``."""
    return lambda value: OneOf(key, [value])


class SaidBy(OnProperty, frozen=True):
    """The speaker has this name after Unicode case folding, so "WEISS" is "Weiß". Accents count."""

    name: str

    def as_one_of(self, call: Call) -> OneOf:
        # MemQL has no case folding, but a store has few speakers.
        folded = self.name.casefold()
        spellings = [name for (name,) in call.rows(_SPEAKERS) if isinstance(name, str) and name.casefold() == folded]
        return OneOf("speaker", sorted(spellings))

    def mask(self, corpus: Corpus) -> Filter:
        return lambda rows: corpus.said_by(self.name).take(corpus.group_of(rows))


def said_by_or_nobody(name: str) -> Condition:
    """Return ``SaidBy``, except that an empty name selects the memories without a speaker."""
    return SaidBy(name) if name else OneOf("speaker", [""])


class InProject(OnProperty, frozen=True):
    """The memory belongs to this project, also under another home folder. An empty name stands for no project."""

    is_boundary: ClassVar[bool] = True
    keeps_threads: ClassVar[bool] = True

    name: str

    def resolve(self, call: Call, spaces: list[str] | None) -> InProject:
        """Follow the renamings of the project. A model that reads some spaces may give a short name."""
        name = present_name(call, self.name, spaces)
        if name and call.is_by_model and spaces is not None:
            name = meant_project(call, name, spaces)
        return InProject(name or "")

    def as_one_of(self, call: Call) -> OneOf:
        return OneOf("project", [self.name, *names_under_other_homes(call, self.name or None)])

    def mask(self, corpus: Corpus) -> Filter:
        return partial(corpus.in_projects, projects=[self.name or None])


# --- other conditions


class AtLeast(Condition, frozen=True):
    """The level in the property ``key`` is at least this. A missing or invalid level counts as medium."""

    key: str
    level: int

    def predicate(self, call: Call) -> Predicate:
        key = self.key
        if self.level > MEDIUM:
            accepted = list(range(self.level, len(Grade.NAMES) + 1))
            return Predicate(f"m.{key} IN ${key}", {key: accepted})
        refused = list(range(1, self.level))
        return Predicate(f"(m.{key} IS NULL OR NOT m.{key} IN ${key})", {key: refused})

    def mask(self, corpus: Corpus) -> Filter:
        return partial(masks.reach_level, corpus, self.key, self.level)


class HasType(Condition, frozen=True):
    """The memory has one of these types."""

    types: Sequence[str]

    @property
    def labels(self) -> list[str]:
        """The labels of the types."""
        return sorted({type.capitalize() for type in self.types})

    def predicate(self, call: Call) -> Predicate:
        return Predicate(f"m:{'|'.join(self.labels)}", {})

    def mask(self, corpus: Corpus) -> Filter:
        return partial(masks.have_any_label, corpus, self.labels)


def of_one_type(type: str) -> Condition:
    """Return ``HasType`` for a single type."""
    return HasType([type])


class InSession(Condition, frozen=True):
    """The memory is in this session. The name may lack the space, with which the id of a chat's session ends."""

    keeps_threads: ClassVar[bool] = True

    name: str

    def predicate(self, call: Call) -> Predicate:
        return Predicate(_IN_SESSION, {"session": self.name})

    def mask(self, corpus: Corpus) -> Filter:
        return partial(masks.are_in_session, corpus, self.name)


class Since(Condition, frozen=True):
    """The memory was said at this time or later. One without a time fails."""

    keeps_threads: ClassVar[bool] = True

    time: DateTime

    def predicate(self, call: Call) -> Predicate:
        return Predicate("m.at >= $since", {"since": bound(self.time)})

    def mask(self, corpus: Corpus) -> Filter:
        return partial(masks.were_said, corpus, self.time, before=False)


class Until(Condition, frozen=True):
    """The memory was said before this time. One without a time fails."""

    keeps_threads: ClassVar[bool] = True

    time: DateTime

    def predicate(self, call: Call) -> Predicate:
        return Predicate("m.at < $until", {"until": bound(self.time)})

    def mask(self, corpus: Corpus) -> Filter:
        return partial(masks.were_said, corpus, self.time, before=True)


class HasMetadata(Condition, frozen=True):
    """The memory has each of these own fields, with the given value or with one from the given list."""

    is_boundary: ClassVar[bool] = True
    keeps_threads: ClassVar[bool] = True

    fields: dict[str, Any]

    def predicate(self, call: Call) -> Predicate:
        return Predicate(metadata.CONDITION, {"metadata": metadata.wanted(self.fields)})

    def mask(self, corpus: Corpus) -> Filter:
        return partial(masks.have_members, corpus.of_all_rows("metadata"), metadata.wanted(self.fields))


class About(Condition, frozen=True):
    """The memory is about the topic, person or thing with this name."""

    name: str

    def predicate(self, call: Call) -> Predicate:
        return Predicate(_IS_ABOUT, {"about": named_nodes(call, self.name)})
