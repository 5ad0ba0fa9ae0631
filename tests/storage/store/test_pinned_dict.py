"""Pinned copies of the labels keep their contents, and answer like plain dicts."""

import random

from pyroaring import BitMap

from memoradb.storage.store.pinned_dict import PAGE_NAMES, LabelSets
from memoradb.storage.store.visible import VisibleLabels

NAMES = [f"L{number}" for number in range(4 * PAGE_NAMES)]


def assert_agrees(labels, expected):
    assert list(labels.items()) == list(expected.items()) and len(labels) == len(expected)
    assert [(labels.get(name), name in labels) for name in NAMES] == [(expected.get(n), n in expected) for n in NAMES]
    for slot in range(0, 100, 7):
        assert labels.of_node(slot) == tuple(name for name, nodes in expected.items() if slot in nodes)
    some = BitMap([3, 14, 15])
    assert labels.among(some) == {name: nodes for name, nodes in expected.items() if nodes & some}


def test_every_copy_keeps_its_state_with_or_without_hidden_nodes():
    choice, hidden = random.Random(0), BitMap(range(0, 100, 2))
    labels, model, copies = LabelSets(), {}, []
    for _ in range(30):
        for name in choice.sample(NAMES, choice.choice((1, 20))):
            labels[name] = model[name] = BitMap(choice.sample(range(100), choice.randrange(4)))
        assert_agrees(labels, model)
        copies.append((labels.pinned(), dict(model)))
    for copy, expected in copies:
        assert_agrees(copy, expected)
        assert set(labels.changed_since(copy)) >= {name for name in model if model[name] != expected.get(name)}
        visible = {name: nodes - hidden for name, nodes in sorted(expected.items()) if nodes - hidden}
        assert_agrees(VisibleLabels(copy, hidden), visible)


def test_a_copy_has_no_changes_since_a_later_one():
    labels = LabelSets()
    empty = labels.pinned()
    labels["A"] = BitMap([1])
    assert not list(empty.changed_since(labels))


def test_a_search_for_labels_skips_the_pages_without_the_nodes():
    labels = LabelSets()
    for slot, name in enumerate(NAMES):
        labels[name] = BitMap([slot])
    tested = []

    class Watched(BitMap):
        def intersect(self, other):
            tested.append(other)
            return super().intersect(other)

    labels[NAMES[-1]] = Watched([500])
    assert list(labels.among(BitMap([0]))) == ["L0"] and not tested
