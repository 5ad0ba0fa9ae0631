"""The labels, relationship types or property keys of a view."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, Final

LISTED_MAX: Final = 256
"""Up to this many names are listed anew after a commit that adds one."""


class Names(Sequence[str]):
    """The sorted ``candidates`` that exist. They are listed on first need, since most callers test for one name.

    A caller who keeps the names of a writable view across its writes must copy them.

    >>> names = Names(lambda: "cAbc", str.islower)
    >>> "b" in names, names
    (True, ['b', 'c'])
    """

    def __init__(self, candidates: Callable[[], Iterable[str]], exists: Callable[[str], object]) -> None:
        self._candidates = candidates
        self._exists = exists
        self._listed: list[str] | None = None

    def _list(self) -> list[str]:
        if self._listed is None:
            self._listed = sorted(filter(self._exists, dict.fromkeys(self._candidates())))
        return self._listed

    def __contains__(self, name: object) -> bool:
        return isinstance(name, str) and bool(self._exists(name))

    def __iter__(self) -> Iterator[str]:
        return iter(self._list())

    def __len__(self) -> int:
        return len(self._list())

    def __getitem__(self, index: Any) -> Any:
        return self._list()[index]

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Names | ListedNames | list) and self._list() == list(other)

    def __repr__(self) -> str:
        return repr(self._list())


class ListedNames(frozenset[str], Sequence[str]):  # pyright: ignore[reportIncompatibleMethodOverride]
    """Like ``Names``, for a few that many snapshots share. A search tests for some forty, which must be quick."""

    def __init__(self, names: Iterable[str]) -> None:
        self._listed = sorted(frozenset[str].__iter__(self))

    def __iter__(self) -> Iterator[str]:
        return iter(self._listed)

    def __getitem__(self, index: Any) -> Any:
        return self._listed[index]

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Sequence) and self._listed == list(other)  # pyright: ignore[reportUnknownArgumentType]

    def __ne__(self, other: object) -> bool:
        return not self == other

    __hash__ = frozenset.__hash__

    def __repr__(self) -> str:
        return repr(self._listed)
