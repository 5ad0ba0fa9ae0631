"""Three stores edit offline and sync through a folder that a faulty file service carries; then find what went wrong.

Each machine has its own view of the folder. Files and deletions arrive late, in part, out of order or never, and the
clocks are ten minutes apart. A store may begin as an old copy of another, a view may stop or refuse writes, the group
may be begun anew, and most memories may go at once. With ``MEMORADB_SYNC=manual``, a run depends only on its seed.
"""

from __future__ import annotations

import shutil
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, suppress
from itertools import permutations
from random import Random
from tempfile import TemporaryDirectory
from typing import Any, Final, cast

import memoradb
from memoradb.backup.target import Stat
from memoradb.core.clock import ManualClock
from memoradb.core.errors import ArgumentError, CorruptionError, TargetUnavailable
from memoradb.core.rng import SeededRandom
from memoradb.core.temporal.calendar import SECOND_NS
from memoradb.database import Database
from memoradb.memory.schema import BOOKKEEPING, CURRENT
from memoradb.memory.sync.segments import decode

STEPS: Final = 60
ROUNDS_MAX: Final = 5
"""Rounds of each store after which, once all files arrive, nothing more may be written."""

_EDITS: Final = {
    "store": 3, "repeat": 2, "keyed": 1, "fact": 2, "based": 1, "correct": 4, "change": 2, "retract": 2, "archive": 1,
    "hide": 1, "revive": 1.5, "setting": 1, "about": 1, "project": 1, "metadata": 1, "supersede": 1, "merge": 0.5,
    "decide": 1, "delete": 0.7, "erase": 0.7,
}  # fmt: skip
"""The weight of each kind of edit."""
_COMMON: Final = ("Tea is served at four", "Builds run every night", "The office has no lift")
"""Texts that several stores may learn. All others are written once."""
_LOCAL: Final = BOOKKEEPING | {"reviewed_earlier", "turn", "turn_offset"}
_MEMORIES: Final = """\
MATCH (m:Memory) WHERE m.undecided IS NULL RETURN m {.id, .content, .status, .object, .copy_of} ORDER BY m.id"""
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
        self.fault: str | None = None
        """Whether it is "unplugged" or "read-only"."""

    def _change(self, name: str, data: bytes | None) -> None:
        if self.fault:
            raise TargetUnavailable(f"The folder is {self.fault}.")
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
        if self.fault == "unplugged":
            return []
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
        chance = Random(seed)
        history = _History(chance, clocks)

        def open_store(i: int, path: str | None = None) -> Database:
            return stack.enter_context(
                memoradb.open(path, clock=clocks[i], random=SeededRandom(chance.getrandbits(62)))
            )

        if chance.random() < 0.35:
            root = stack.enter_context(TemporaryDirectory())
            history.stores = [open_store(0, f"{root}/original")]
            history.edit_alone(0, 8)
            history.stores[0].close()
            shutil.copytree(f"{root}/original", f"{root}/copy")
            history.stores = [open_store(0, f"{root}/original"), open_store(1), open_store(2, f"{root}/copy")]
            history.regroup_after_edits(0)
        else:
            history.stores = [open_store(i) for i in range(3)]
            history.begin_group()
        while history.steps < steps:
            history.step()
        history.settle()
        faults = [*history.found, *history.faults()]
        return faults and faults + history.log


class _History:
    """The stores, and what their users have asked for."""

    def __init__(self, chance: Random, clocks: list[ManualClock]) -> None:
        self.chance, self.clocks = chance, clocks
        self.stores: list[Database] = []
        self.views: list[View] = []
        self.steps = 0
        self.found: list[str] = []
        """The faults that were seen on the way."""
        self.unsent = defaultdict[int, set[str]](set)
        """The texts that each store has retracted or erased since its last round."""
        self.sent: list[tuple[set[str], dict[str, bytes]]] = []
        """Such texts after that round, with the files that its view then had."""
        self.log: list[str] = []
        self.holders = defaultdict[str, set[str]](set)
        """The memories that have had each text."""
        self.originals: dict[str, str] = {}
        """The memory that each conflict copy came from."""
        self.replaced, self.retracted, self.revived, self.erased = set[str](), set[str](), set[str](), set[str]()
        self.has_erased = False
        self.removed_ids = set[str]()

    def begin_group(self) -> None:
        """Leave the group, if there is one, and begin another in an empty folder."""
        for db, view in zip(self.stores, self.views, strict=False):
            db.sync.leave(view)
        self.views = [View() for _ in self.stores]
        first, *others = self.chance.sample(range(3), 3)
        self.log.append(f"s{first} begins a group, which {others} join")
        self.stores[first].sync.init(self.views[first], name=f"s{first}")
        for i in others:
            self.carry(self.views[first], self.views[i], 1)
            self.stores[i].sync.join(self.views[i], name=f"s{i}")
            self.memories(i)

    def regroup_after_edits(self, i: int) -> None:
        """Edit one store while the others know nothing more than it. A new group must then change nothing in it."""
        self.edit_alone(i, 8)
        before = self.memories(i)
        self.begin_group()
        self.settle()
        after = self.memories(i)
        if returned := (_texts(after) - _texts(before)) | (_texts(after, *CURRENT) & _texts(before, "retracted")) - {
            *_COMMON
        }:
            self.found.append(f"old text returned: {sorted(returned)}")

    def edit_alone(self, i: int, count: int) -> None:
        for _ in range(count):
            self.edit(i, self.next_text())

    def next_text(self) -> str:
        """Let a minute pass, and return a new text."""
        for clock in self.clocks:
            clock.advance(60 * SECOND_NS)
        self.steps += 1
        return f"note n{self.steps}x"

    def remove_most(self, i: int, text: str) -> None:
        """Give all stores more memories than they had, and then erase or delete these."""
        db = self.stores[i]
        texts = [f"{text} part p{number}x" for number in range(len(self.memories(i)) + 11)]
        ids = [stored.id for stored in db.memory.store_all([{"content": part, "about": "Cy"} for part in texts])]
        self.spread(i)
        before = self.memories(i)
        if is_erased := self.chance.random() < 0.7:
            db.memory.erase(ids)
        else:
            db.execute("MATCH (m:Memory) WHERE m.id IN $ids DETACH DELETE m", {"ids": ids})
        self.log.append(f"s{i} {'erases' if is_erased else 'deletes'} most: {text!r}")
        self.note(i, before, is_erased)
        self.spread(i)

    def spread(self, source: int) -> None:
        self.sync(source)
        for i, view in enumerate(self.views):
            if i != source:
                self.carry(self.views[source], view, 1)
                self.sync(i)

    def step(self) -> None:
        i, dice = self.chance.randrange(len(self.stores)), self.chance.random()
        view, text = self.views[i], self.next_text()
        if dice < 0.62:
            self.edit(i, text)
        elif dice < 0.935:
            self.sync(i)
            for other in self.views:
                if other is not view and self.chance.random() < 0.7:
                    self.carry(view, other, 0.8)
        elif dice < 0.965:
            view.fault = self.chance.choice(["unplugged", "read-only"])
        elif dice < 0.972:
            self.remove_most(i, text)
        elif dice < 0.976:
            self.begin_group()
        elif dice < 0.98:
            self.settle()
            self.regroup_after_edits(i)
        elif not view.fault and (names := sorted(view.list("segments"))):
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

    def sync(self, i: int, allow_deleting: bool = False) -> None:
        db, view = self.stores[i], self.views[i]
        arrived = [texts for texts, files in self.sent if files.items() <= view.files.items()]
        try:
            self.log.append(f"s{i} syncs: {db.sync.run(allow_deleting=allow_deleting)}")
            if texts := self.unsent.pop(i, None):
                self.sent.append((texts, dict(view.files)))
        except TargetUnavailable:
            self.log.append(f"s{i} is {view.fault}")
            if not (view.fault and db.sync.status()[0].error):
                self.found.append(f"s{i} has stopped without a cause, or without saying so")
            view.fault = self.chance.choice([view.fault, None])
        self.memories(i)
        if unwanted := set[str]().union(*arrived).difference(self.revived, _COMMON):
            given = unwanted & {hit.content for hit in db.memory.recall("note", limit=100)}
            if given and not self.log[-1].endswith("unplugged"):
                self.found.append(f"given to a model by s{i}: {sorted(given)}")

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
        self.note(i, before, is_erased=kind == "erase")

    def note(self, i: int, before: list[Any], is_erased: bool) -> None:
        """Note what has changed in a store as what its user wanted."""
        after = self.memories(i)
        known = self.erased | self.retracted
        gone = _texts(before) - _texts(after)
        self.replaced |= gone
        self.has_erased |= is_erased
        self.erased |= gone.difference(_COMMON) if is_erased else set()
        self.removed_ids |= {memory["id"] for memory in before} - {memory["id"] for memory in after}
        self.retracted |= _texts(after, "retracted") - _texts(before, "retracted") - _texts(after, *CURRENT)
        self.revived |= (_texts(after, *CURRENT) - _texts(before, *CURRENT)) & _texts(before)
        self.unsent[i] |= (self.erased | self.retracted) - known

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

    def settle(self) -> None:
        """Let all files arrive, and sync until a round of all stores writes nothing."""
        for view in self.views:
            view.fault = None
        for _ in range(ROUNDS_MAX + 1):
            before = self.written()
            for i in range(len(self.stores)):
                for source, target in permutations(self.views, 2):
                    self.carry(source, target, 1)
                self.sync(i, allow_deleting=True)
            if self.written() == before:
                return
        self.found.append(f"not quiet after {ROUNDS_MAX} rounds")

    def written(self) -> list[int]:
        return [view.writes for view in self.views] + [db.storage.position for db in self.stores]

    def original(self, id: str) -> str:
        return self.original(self.originals[id]) if id in self.originals else id

    def faults(self) -> Iterator[str]:
        first, *others = map(_graph, self.stores)
        for i, other in enumerate(others, 1):
            if first != other:
                yield f"stores differ: only s0 has {sorted(first - other)}, only s{i} has {sorted(other - first)}"
        if any(".undecided = " in line for line in first):
            yield "still undecided"
        if not self.has_erased and any(db.execute("CALL db.erasures()").rows for db in self.stores):
            yield "history lost, although nothing was erased"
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
