"""The labels, relationship types or property keys of a view."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any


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
        return isinstance(other, Names | list) and self._list() == list(other)

    def __repr__(self) -> str:
        return repr(self._list())
