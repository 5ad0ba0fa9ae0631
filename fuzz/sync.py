"""Three stores edit offline and sync through a folder that a faulty file service carries; then find what went wrong.

Each machine has its own view of the folder. Files and deletions arrive late, in part, out of order or never, and the
clocks are ten minutes apart. With ``MEMORADB_SYNC=manual``, a run depends only on its seed.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, suppress
from itertools import permutations
from random import Random
from typing import Any, Final, cast

import memoradb
from memoradb.backup.target import Stat
from memoradb.core.calendar import SECOND_NS
from memoradb.core.clock import ManualClock
from memoradb.core.errors import ArgumentError, CorruptionError
from memoradb.core.rng import SeededRandom
from memoradb.database import Database
from memoradb.memory.schema import BOOKKEEPING, CURRENT
from memoradb.memory.sync.segments import decode

STEPS: Final = 60
ROUNDS_MAX: Final = 5
"""Rounds of each store after which, once all files arrive, nothing more may be written."""

_EDITS: Final = {
    "store": 3, "repeat": 2, "keyed": 1, "fact": 2, "based": 1, "correct": 4, "change": 2, "retract": 2, "archive": 1,
    "hide": 1, "revive": 1.5, "setting": 1, "about": 1, "project": 1, "metadata": 1, "supersede": 1, "merge": 0.5,
    "decide": 1, "delete": 0.3, "erase": 0.7,
}  # fmt: skip
"""The weight of each kind of edit."""
_COMMON: Final = ("Tea is served at four", "Builds run every night", "The office has no lift")
"""Texts that several stores may learn. All others are written once."""
_LOCAL: Final = BOOKKEEPING | {"reviewed_earlier", "turn", "turn_offset"}
_MEMORIES: Final = "MATCH (m:Memory) RETURN m {.id, .content, .status, .object, .copy_of} ORDER BY m.id"
_NODES: Final = "MATCH (n:Memory|Session|Entity|Concept) RETURN coalesce(n.id, n.key), labels(n), properties(n)"
_LINKS: Final = "MATCH (a:Memory)-[r]->(b) RETURN a.id, type(r), coalesce(b.id, b.key, b.text)"


class View:
    """One machine's copy of the folder, as a ``Target``."""

    location = "carried folder"

    def __init__(self) -> None:
        self.files: dict[str, bytes] = {}
        self.changes: dict[str, tuple[int, bytes | None]] = {}
        """The revision of each name, and its whole content, or None if it was deleted."""
        self.writes = 0

    def _change(self, name: str, data: bytes | None) -> None:
        self.writes += 1
        self.receive(name, self.changes.get(name, (0, None))[0] + 1, data)

    def receive(self, name: str, revision: int, data: bytes | None) -> None:
        self.changes[name] = revision, data
        if data is None:
            self.files.pop(name, None)
        else:
            self.files[name] = data

    def read(self, name: str) -> bytes | None:
        return self.files.get(name)

    def write(self, name: str, data: bytes | memoryview, durable: bool = False) -> None:
        self._change(name, bytes(data))

    def create(self, name: str, data: bytes) -> bool:
        if is_new := name not in self.files:
            self._change(name, data)
        return is_new

    def list(self, folder: str) -> list[str]:
        return [name for name in self.files if name.startswith(f"{folder}/")]

    def stat(self, folder: str) -> dict[str, Stat]:
        return {name: Stat(len(self.files[name]), self.changes[name][0]) for name in self.list(folder)}

    def delete(self, names: Sequence[str]) -> None:
        for name in self.files.keys() & names:
            self._change(name, None)

    def conceal(self, digest: str) -> str:
        return digest


def run(seed: int, steps: int = STEPS) -> list[str]:
    """Run one history. Return its faults, followed by what was done if there are any."""
    with ExitStack() as stack:
        clocks = [ManualClock((1_750_000_000 + 600 * i) * SECOND_NS) for i in range(3)]
        opened = (memoradb.open(clock=clock, random=SeededRandom(3 * seed + i)) for i, clock in enumerate(clocks))
        history = _History(Random(seed), [stack.enter_context(db) for db in opened])
        for step in range(steps):
            for clock in clocks:
                clock.advance(60 * SECOND_NS)
            history.step(f"note n{step}x")
        faults = [*history.settle(), *history.faults()]
        return faults and faults + history.log


class _History:
    """The stores, and what their users have asked for."""

    def __init__(self, chance: Random, stores: list[Database]) -> None:
        self.chance, self.stores, self.views = chance, stores, [View() for _ in stores]
        self.log: list[str] = []
        self.holders = defaultdict[str, set[str]](set)
        """The memories that have had each text."""
        self.originals: dict[str, str] = {}
        """The memory that each conflict copy came from."""
        self.replaced, self.retracted, self.revived, self.erased = set[str](), set[str](), set[str](), set[str]()
        self.removed_ids = set[str]()
        stores[0].sync.init(self.views[0], name="s0")
        self.first_files = set(self.views[0].files)
        for i in (1, 2):
            self.carry(self.views[0], self.views[i], 1)
            stores[i].sync.join(self.views[i], name=f"s{i}")

    def step(self, text: str) -> None:
        i, dice = self.chance.randrange(len(self.stores)), self.chance.random()
        view = self.views[i]
        if dice < 0.65:
            self.edit(i, text)
        elif dice < 0.98:
            self.sync(i)
            for other in self.views:
                if other is not view and self.chance.random() < 0.7:
                    self.carry(view, other, 0.8)
        elif names := sorted(view.files.keys() - self.first_files):
            view.delete([name := self.chance.choice(names)])
            self.log.append(f"s{i} loses {name}")

    def carry(self, source: View, target: View, share: float) -> None:
        """Bring a share of the new files and deletions to another view. Of some other files, bring the first half."""
        for name, (revision, data) in sorted(source.changes.items()):
            if revision >= target.changes.get(name, (0, None))[0]:
                if self.chance.random() < share:
                    target.receive(name, revision, data)
                elif data and name not in target.changes and self.chance.random() < 0.5:
                    target.receive(name, 0, data[: len(data) // 2])

    def sync(self, i: int) -> None:
        self.log.append(f"s{i} syncs: {self.stores[i].sync.run(allow_deleting=True)}")
        self.memories(i)

    def memories(self, i: int) -> list[Any]:
        """Read a store's memories, and note which has which text."""
        found = [memory for (memory,) in self.stores[i].execute(_MEMORIES).rows]
        for memory in found:
            self.holders[memory["content"]].add(memory["id"])
            if memory["copy_of"]:
                self.originals[memory["id"]] = memory["copy_of"]
        return found

    def edit(self, i: int, text: str) -> None:
        """Make a random edit, and note its effect on this store as what the user wanted."""
        before = self.memories(i)
        current = [memory for memory in before if memory["status"] in CURRENT][:5]  # few, so that edits collide
        kind = self.chance.choices([*_EDITS], [*_EDITS.values()])[0] if len(current) > 1 else "store"
        one, other = self.chance.sample(current, 2) if len(current) > 1 else ({}, {})
        if kind in ("revive", "erase"):
            one = self.chance.choice([memory for memory in before if memory not in current] + [one])
        with suppress(ArgumentError):
            self.apply(self.stores[i], kind, text, one, other)
            self.log.append(f"s{i} {kind}: {text!r}, {one.get('id')} {one.get('content')!r}, {other.get('id')}")
        after = self.memories(i)
        gone = _texts(before) - _texts(after)
        self.replaced |= gone
        self.erased |= gone.difference(_COMMON) if kind == "erase" else set()
        self.removed_ids |= {memory["id"] for memory in before} - {memory["id"] for memory in after}
        self.retracted |= _texts(after, "retracted") - _texts(before, "retracted") - _texts(after, *CURRENT)
        self.revived |= (_texts(after, *CURRENT) - _texts(before, *CURRENT)) & _texts(before)

    def apply(self, db: Database, kind: str, text: str, one: Any, other: Any) -> None:
        memory, pick, id = db.memory, self.chance.choice, one.get("id")
        value: Any = {"object": text} if one.get("object") else {}
        match kind:
            case "store":
                memory.store(text, session=pick("ab"), about=pick(["Ada", "Bo"]))
            case "repeat":
                memory.store(pick(_COMMON), session=pick("ab"))
            case "keyed":
                memory.store(text, key=pick(["editor", "shell"]))
            case "based":
                memory.store(text, based_on=[id])
            case "fact":
                memory.store(text, subject=pick(["Ada", "Bo"]), predicate="lives_in", object=text)
            case "correct":
                memory.update(id, text, **value)
            case "change":
                memory.update(id, text, mode="changed", **value)
            case "retract" | "archive" | "hide":
                memory.forget(id, kind)
            case "revive":
                memory.revive(id)
            case "setting":
                value = {pick(["importance", "trust"]): self.chance.randint(1, 5)}
                memory.update(id, **cast(Any, value))
            case "about":
                memory.update(id, about=pick(["Ada", "Bo", "Cy"]))
            case "project":
                memory.move(id, project=pick(["shop", "blog"]))
            case "metadata":
                memory.update(id, metadata={pick(["team", "tool"]): pick("xyz")})
            case "supersede":
                memory.decide([id, other["id"]], "supersede")
            case "merge":
                memory.merge([id, other["id"]])
            case "decide":
                for case in [case for case in memory.review().cases if case.kind == "conflict"][:1]:
                    memory.decide([one.id for one in case.memories][:: pick([1, -1])], pick(["keep", "supersede"]))
            case "delete":
                db.execute("MATCH (m:Memory {id: $id}) DETACH DELETE m", {"id": id})
            case _:
                memory.erase(id)

    def settle(self) -> Iterator[str]:
        """Let all files arrive, and sync until a round of all stores writes nothing."""
        for _ in range(ROUNDS_MAX + 1):
            before = self.written()
            for i in range(len(self.stores)):
                for source, target in permutations(self.views, 2):
                    self.carry(source, target, 1)
                self.sync(i)
            if self.written() == before:
                return
        yield f"not quiet after {ROUNDS_MAX} rounds"

    def written(self) -> list[int]:
        return [view.writes for view in self.views] + [db.storage.position for db in self.stores]

    def original(self, id: str) -> str:
        return self.original(self.originals[id]) if id in self.originals else id

    def faults(self) -> Iterator[str]:
        first, *others = map(_graph, self.stores)
        for i, other in enumerate(others, 1):
            if first != other:
                yield f"stores differ: only s0 has {sorted(first - other)}, only s{i} has {sorted(other - first)}"
        memories = [memory for i in range(len(self.stores)) for memory in self.memories(i)]
        removed = set(map(self.original, self.removed_ids))
        # Removing a memory also removes the concurrent edits of it, and the record that its text was retracted.
        forfeited = {text for text, ids in self.holders.items() if not removed.isdisjoint(map(self.original, ids))}
        retracted = self.retracted - self.revived - (forfeited | self.replaced).intersection(_COMMON)
        files = "".join(map(_readable, {view.files[name] for view in self.views for name in view.list("segments")}))
        found = {
            "text lost": self.holders.keys() - _texts(memories) - self.replaced - forfeited,
            "retracted text in use": retracted & _texts(memories, *CURRENT),
            "removed memory present": self.removed_ids & {memory["id"] for memory in memories},
            "erased text in a store": self.erased & _texts(memories),
            "erased text in the target": {text for text in self.erased if text in files},
        }
        yield from (f"{fault}: {sorted(which)}" for fault, which in found.items() if which)


def _texts(memories: list[Any], *statuses: str) -> set[str]:
    return {memory["content"] for memory in memories if not statuses or memory["status"] in statuses}


def _graph(db: Database) -> set[str]:
    """Return a line for each label, property and link that must be equal in all stores, whether given or derived."""
    lines = {repr(link) for link in db.execute(_LINKS).rows}
    for id, labels, properties in db.execute(_NODES).rows:
        lines.add(f"{id}: {sorted(labels)}")
        lines.update(f"{id}.{key} = {value}" for key, value in properties.items() if key not in _LOCAL)
    return lines


def _readable(file: bytes) -> str:
    try:
        return repr(decode(file))
    except CorruptionError:
        return repr(file)
