"""Every kind of index agrees with a scan after every kind of change, in batches around the thresholds.

The scan itself is compared with a model, so the blocks of the transaction and of the undo are checked too. Between
the changes come a failed statement, a failed commit, a checkpoint and a reopening.
"""

import random
import sys
from collections.abc import Callable, Iterator
from copy import deepcopy
from typing import Any

import numpy as np
import pytest

from memoradb.core.columnar.columns import Column, ConstantColumn, ListColumn, lift
from memoradb.core.errors import UniqueViolation
from memoradb.core.scalars.spatial import CARTESIAN, Point
from memoradb.core.semantics import equivalence_key
from memoradb.core.spaces import SPACE, Spaces
from memoradb.core.temporal.datetimes import Date
from memoradb.core.values import Value
from memoradb.fuzz.thresholds import tiny, under
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.engine import Engine
from memoradb.storage.index import frozen, upkeep
from memoradb.storage.index.condition import InBox, Keys, TextMatch
from memoradb.storage.properties import blocks
from memoradb.storage.store.apply import apply
from memoradb.storage.view import Element, IndexDefinition, IndexKind, RangeBound
from tests import campaigns
from tests.storage.workload import open_engine

NODE, RELATIONSHIP = Element.NODE, Element.RELATIONSHIP
WORDS = ["red", "green", "blue", "cyan", "plum"]
RESTRICTED = Spaces.of("ours")

MAKERS: dict[str, Callable[[int], Value]] = {
    "number": lambda i: i % 50,
    "name": lambda i: f"{WORDS[i % 5]} {i % 40}",
    "day": lambda i: Date(i % 30),
    "mixed": lambda i: (i % 7, i % 7 * 1.0, f"s{i % 7}", i % 2 == 0, [i % 3], Date(i % 3))[i % 6],
    "title": lambda i: f"{WORDS[i % 5]} {WORDS[i // 5 % 5]} is a rather long title, number {i}",
    "place": lambda i: Point(CARTESIAN, (float(i % 20), float(i % 11))),
    "vector": lambda i: [1.0, float(i % 1_000)],
    "id": lambda i: i,
    "code": lambda i: f"c{i}",
}
"""For each key, what makes a value from a number that was not used before."""
REQUIRED = ("id", "code")

KEYS: dict[IndexKind, list[tuple[str, ...]]] = {
    IndexKind.RANGE: [("number",), ("name",), ("day",), ("mixed",), ("number", "name")],
    IndexKind.UNIQUE: [("id",), ("code", "number")],
    IndexKind.KEY: [("code",)],
    IndexKind.TEXT: [("name",)],
    IndexKind.POINT: [("place",)],
    IndexKind.FULLTEXT: [("title", "name")],
    IndexKind.VECTOR: [("vector",)],
    IndexKind.EXISTENCE: [("id",)],
    IndexKind.TYPE: [("id",)],
    IndexKind.LOOKUP: [],  # it has no entries
}
OPTIONS = {
    IndexKind.FULLTEXT: (("analyzer", "simple"),),
    IndexKind.VECTOR: (("dimensions", 2), ("similarity", "euclidean")),
    IndexKind.TYPE: (("type", "INTEGER"),),
}


def definitions(element: Element) -> Iterator[IndexDefinition]:
    for kind in IndexKind:  # a new kind fails here until it has its keys
        for keys in KEYS[kind]:
            yield IndexDefinition(f"{kind.name}_{'_'.join(keys)}", kind, element, ("A",), keys, OPTIONS.get(kind, ()))


Model = dict[int, dict[str, Any]]
"""The properties of each live element. ``A`` tells whether it has that label or type."""


def typed(values: list[Value]) -> list[object]:
    return [(type(value), value) for value in values]


def check(view: Any, element: Element, model: Model) -> None:
    """Compare the scans of a view with the model, and each index with those."""
    slots = np.array(sorted(model), np.int64)
    for key in MAKERS:
        expected = [model[slot].get(key) for slot in slots.tolist()]
        assert typed(view.property(element, slots, key).values()) == typed(expected), key
        assert typed(view.property(element, slots[::-2], key).values()) == typed(expected[::-2]), key
        assert typed(view.property(element, slots[::50], key).values()) == typed(expected[::50]), key
        assert typed([view.item(element, slot, key) for slot in slots[::20].tolist()]) == typed(expected[::20]), key
    covered = {slot: model[slot] for slot in slots.tolist() if model[slot]["A"]}
    for definition in definitions(element):
        for found, condition in lookups(view, definition, list(covered.values())):
            rows = ((slot, [properties.get(key) for key in definition.keys]) for slot, properties in covered.items())
            assert sorted(found.tolist()) == [slot for slot, row in rows if condition(row)], definition.name


def lookups(view: Any, index: IndexDefinition, covered: list[dict[str, Any]]) -> Iterator[tuple[Any, Callable]]:
    """Yield the results of some lookups, each with the condition on a row that it stands for."""
    name = index.name
    if index.kind.is_ordered:
        rows = [[properties.get(key) for key in index.keys] for properties in covered]
        samples = [row for row in rows[:: 1 + len(rows) // 40] if None not in row]
        sought = {tuple(map(equivalence_key, row)): row for row in samples}
        for key, row in list(sought.items())[:2]:
            yield (
                view.index_search(name, Keys(tuple(row))),
                lambda row, key=key: tuple(map(equivalence_key, row)) == key,
            )
            yield np.array(view.index_holders(name, row)), lambda row, key=key: tuple(map(equivalence_key, row)) == key
        if columns := list(zip(*sought.values(), strict=True)):
            found = view.index_seek(name, columns[0]) if len(columns) == 1 else view.index_seek_rows(name, columns)
            yield found[1], lambda row: tuple(map(equivalence_key, row)) in sought
        yield (
            view.index_search(name, Keys((), low=RangeBound(3, True))),
            lambda row: type(row[0]) in (int, float) and row[0] >= 3,
        )
        yield view.index_search(name, Keys((), prefix="")), lambda row: type(row[0]) is str
    elif index.kind is IndexKind.TEXT:
        yield view.index_search(name, TextMatch("CONTAINS", "ree")), lambda row: "ree" in (row[0] or "")
        yield view.index_search(name, TextMatch("ENDS WITH", "1")), lambda row: (row[0] or "").endswith("1")
    elif index.kind is IndexKind.POINT:
        box = InBox(Point(CARTESIAN, (0.0, 0.0)), Point(CARTESIAN, (9.0, 20.0)))
        yield view.index_search(name, box), lambda row: row[0] is not None and row[0].coordinates[0] <= 9
    elif index.kind is IndexKind.FULLTEXT:
        yield view.text_search(name, "plum").slots, lambda row: any("plum" in (text or "") for text in row)
    elif index.kind is IndexKind.VECTOR:
        yield view.vector_search(name, [1.0, 1.0], 10_000).slots, lambda row: row[0] is not None
    else:
        assert not index.kind.is_index


class Writer:
    """Makes random changes to a transaction and to the model alike."""

    def __init__(self, seed: int, element: Element, sizes: list[int]) -> None:
        self.random = random.Random(seed)
        self.element = element
        self.sizes = sizes
        self.model: Model = {}
        self.numbers = iter(range(10**9))

    def chosen(self) -> list[int]:
        live = sorted(self.model)
        size = min(self.random.choice([*self.sizes, len(live)]), len(live))
        start = self.random.randrange(len(live) - size + 1)
        return self.random.sample(live, size) if self.random.random() < 0.5 else live[start : start + size]

    def create(self, view: Any, count: int | None = None) -> None:
        count = count or self.random.choice(self.sizes)
        is_covered = not self.model or self.random.random() < 0.7
        numbers = [next(self.numbers) for _ in range(count)]
        values = {key: list(map(make, numbers)) for key, make in MAKERS.items()}
        is_ours = [number % 3 > 0 for number in numbers]
        columns = {key: lift(column) for key, column in values.items()}
        name = "A" if is_covered else "B"
        if self.element is NODE:
            spaces = lift(["ours" if ours else "theirs" for ours in is_ours])
            slots = view.create_nodes(count, [name], columns | {SPACE: spaces})
        else:
            ends = view.create_nodes(2, ["End"], {SPACE: lift(["theirs", "ours"])}).take(np.array(is_ours, np.int64))
            slots = view.create_relationships(name, ends, ends, columns)
        for row, slot in enumerate(slots.tolist()):
            self.model[slot] = {key: column[row] for key, column in values.items()}
            self.model[slot] |= {"A": is_covered, "ours": is_ours[row]}

    def write(self, view: Any, slots: list[int], key: str, values: Column) -> None:
        view.set_property(self.element, np.array(slots, np.int64), key, values)
        for slot, value in zip(slots, values.values(), strict=True):
            self.model[slot][key] = value

    def update(self, view: Any) -> None:
        """Write new values, among which some are unchanged or null, and some slots occur twice."""
        slots = self.chosen()
        slots += slots[: self.random.choice([0, 0, 3])]
        for key in self.random.sample(sorted(MAKERS), 5):
            values = [MAKERS[key](next(self.numbers)) for _ in slots]
            for row in range(0, len(slots), 7) if self.random.random() < 0.5 else ():
                values[row] = self.model[slots[row]].get(key) if row % 2 or key in REQUIRED else None
            self.write(view, slots, key, self.random.choice([lift, ListColumn])(values))

    def fill(self, view: Any) -> None:
        """Remove properties, or set them to one value."""
        slots = self.chosen()
        for key in self.random.sample(sorted(MAKERS.keys() - REQUIRED), 3):
            value = self.random.choice([None, MAKERS[key](next(self.numbers))])
            self.write(view, slots, key, ConstantColumn(value, len(slots)))

    def swap(self, view: Any) -> None:
        slots = self.chosen()
        for key in (*REQUIRED, "name"):
            self.write(view, slots, key, view.property(self.element, np.array(slots[::-1], np.int64), key))

    def relabel(self, view: Any) -> None:
        if self.element is NODE:
            slots = self.chosen()
            is_added = self.random.random() < 0.6
            (view.add_labels if is_added else view.remove_labels)(np.array(slots, np.int64), ["A"])
            for slot in slots:
                self.model[slot]["A"] = is_added

    def delete(self, view: Any) -> None:
        slots = self.chosen()
        if self.element is NODE:
            view.delete_nodes(np.array(slots, np.int64), detach=True)
        else:
            view.delete_relationships(np.array(slots, np.int64))
        for slot in slots:
            del self.model[slot]
        if len(self.model) < max(self.sizes):
            self.create(view, max(self.sizes))

    def roll_back(self, view: Any) -> None:
        """Undo changes as a failed statement does. Some overwrite what the transaction has written before."""
        slots = sorted(self.model)
        key = self.random.choice(sorted(MAKERS))
        self.renew(view, slots, key)
        mark = view.savepoint()
        model = deepcopy(self.model)
        self.renew(view, slots[self.random.randrange(3) :], key)
        for change in self.random.sample([self.update, self.fill, self.relabel, self.delete, self.create], 3):
            change(view)
        view.rollback_to(mark)
        self.model = model
        check(view, self.element, model)

    def renew(self, view: Any, slots: list[int], key: str) -> None:
        self.write(view, slots, key, lift([MAKERS[key](next(self.numbers)) for _ in slots]))

    def break_a_key(self, engine: Engine) -> None:
        """Check that an update fails as a whole if its last row repeats a unique value."""
        holder, *others = [slot for slot, properties in self.model.items() if properties["A"]] or [0]
        if slots := others[: self.random.choice(self.sizes)]:
            values = [*(-1 - row for row in range(len(slots) - 1)), self.model[holder]["id"]]
            values[-1] *= self.random.choice([1, 1.0]) if len(slots) > 1 else 1
            with engine.begin(exclusive=True) as transaction:
                transaction.view.drop_index("TYPE_id")
                transaction.view.set_property(self.element, np.array(slots), "id", lift(values))
                with pytest.raises(UniqueViolation):
                    transaction.commit()


def commit(engine: Engine, writer: Writer, changes: list[Callable], checks_inside: bool = False) -> None:
    with engine.begin(exclusive=True) as transaction:
        for change in changes:
            change(transaction.view)
            if checks_inside:
                check(transaction.view, writer.element, writer.model)
        transaction.commit()
    # Elements that were deleted before their commit leave no gaps in the slots.
    view = engine.snapshot()
    live = view.relationships(["A", "B"]).tolist() if writer.element is RELATIONSHIP else list(view.nodes())
    writer.model = dict(zip(sorted(live), (writer.model[slot] for slot in sorted(writer.model)), strict=True))


def load(engine: Engine, writer: Writer) -> None:
    commit(engine, writer, [lambda view: writer.create(view, max(writer.sizes) + 40)])
    commit(
        engine, writer, [lambda view, index=index: view.create_index(index) for index in definitions(writer.element)]
    )


def run(seed: int, element: Element, sizes: list[int]) -> None:
    vfs = MemoryVfs()
    engine = open_engine(vfs)
    writer = Writer(seed, element, sizes)
    load(engine, writer)
    changes = [writer.update, writer.update, writer.fill, writer.swap, writer.relabel, writer.relabel, writer.delete]
    changes += [writer.create, writer.roll_back]
    writer.random.shuffle(changes)
    past = [(engine.snapshot(), deepcopy(writer.model))]
    for number, change in enumerate(changes):
        more = writer.random.sample(changes, writer.random.choice([0, 0, 3]))
        commit(engine, writer, [change, *more], checks_inside=number % 4 == seed % 4)
        past.append((engine.snapshot(), deepcopy(writer.model)))
        for view, model in (past[-1], writer.random.choice(past[:-1])):
            check(view, element, model)
        if number == seed % len(changes):
            engine.checkpoint()
            writer.break_a_key(engine)
            del past[:2]
            past.append((engine.snapshot(), deepcopy(writer.model)))
            engine.store.prune()
        if number == (seed + 3) % len(changes):
            engine.close()
            engine = open_engine(vfs)
            past = [(engine.snapshot(), deepcopy(writer.model))]
    for view, model in (past[0], past[-1]):
        check(view.guarded(RESTRICTED), element, {slot: row for slot, row in model.items() if row["ours"]})
    assert [problem for index in engine.store.indexes.values() for problem in index.verify(engine.store)] == []
    recovered = open_engine(vfs.image())
    check(recovered.snapshot(), element, writer.model)
    assert recovered.store.state_hash() == engine.store.state_hash()
    recovered.close()
    engine.close()


@pytest.mark.parametrize("element", Element)
@campaigns.seeds(quick=1, long=4, soak=200, is_gate=True)
def test_each_index_agrees_with_a_scan_under_tiny_thresholds(element: Element, seeds: range) -> None:
    names = under("storage.index", "storage.overlay", "storage.properties", "storage.store", "storage.text")
    for seed in seeds:
        with tiny(random.Random(seed).sample(names, len(names) * 2 // 3) if seed else names):
            run(seed, element, [1, 2, 5, 20, 70])


@pytest.mark.parametrize("element", Element)
@campaigns.seeds(quick=1, long=1, soak=50, is_gate=True)
def test_each_index_agrees_with_a_scan_around_the_real_thresholds(element: Element, seeds: range) -> None:
    for seed in seeds:
        thresholds = [upkeep.TOGETHER_MIN, blocks.BLOCK_ROWS_MIN, *([frozen.FROZEN_ROWS_MIN] if seed else [])]
        run(seed, element, [size + offset for size in thresholds for offset in (-1, 0, 1)])


@pytest.mark.parametrize("element", Element)
@campaigns.seeds(quick=0, long=1, soak=30)
def test_a_reader_that_meets_the_writer_in_the_middle_of_a_batch_sees_its_snapshot(
    element: Element, seeds: range, monkeypatch: pytest.MonkeyPatch
) -> None:
    def interrupted(*arguments: Any) -> None:
        def read(frame: Any, event: str, argument: object) -> None:
            is_step = event == "return" and frame.f_back.f_code.co_name in ("put_all", "replace_all")
            if is_step and writer.random.random() < 0.1:
                check(published, element, model)

        before = sys.getprofile()
        sys.setprofile(read)
        try:
            apply(*arguments)
        finally:
            sys.setprofile(before)

    for seed in seeds:
        with tiny(under("storage.index", "storage.properties.blocks", "storage.store.apply")):
            engine = open_engine(MemoryVfs())
            writer = Writer(seed, element, [20, 70])
            load(engine, writer)
            for change in (writer.update, writer.swap, writer.relabel, writer.fill, writer.delete):
                published = engine.snapshot()
                model = deepcopy(writer.model)
                with monkeypatch.context() as patch:
                    patch.setattr("memoradb.storage.transactions.commit_pipeline.apply", interrupted)
                    commit(engine, writer, [change])
            engine.close()
