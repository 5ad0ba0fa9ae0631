"""Commits that change the properties of nodes."""

import numpy as np

from memoradb.core.columnar.columns import ListColumn
from memoradb.storage.view import Element
from tests.storage.workload import commit

NODE = Element.NODE


def create(engine, count, **columns):
    properties = {key: ListColumn(list(values)) for key, values in columns.items()}
    commit(engine, lambda view: view.create_nodes(count, ["A"], properties))


def assign(engine, slots, key, values):
    commit(engine, lambda view: view.set_property(NODE, np.array(slots), key, ListColumn(list(values))))


def delete(engine, slots):
    commit(engine, lambda view: view.delete_nodes(np.array(slots), detach=True))
