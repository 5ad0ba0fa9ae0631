"""Builds graphs from pairs of node slots."""

import numpy as np

import memoradb
from tests.storage.workload import commit, slots


def a_graph(nodes, **pairs_by_type):
    """Open a database with nodes of the label N, whose relationships are all in the bases of the adjacency."""
    db = memoradb.open()
    commit(db.storage, lambda view: view.create_nodes(nodes, ["N"], {}))
    for type, pairs in pairs_by_type.items():
        link(db.storage, type, pairs)
    db.storage.store.fold()
    return db


def link(engine, type, pairs):
    sources, targets = np.array(pairs, np.int64).T.copy()
    commit(engine, lambda view: view.create_relationships(type, sources, targets, {}))


def unlink(engine, relationships):
    commit(engine, lambda view: view.delete_relationships(slots(*relationships)))


def star(degree):
    """Return pairs that lead from node 0 to each of the following nodes."""
    return np.column_stack([np.zeros(degree, np.int64), np.arange(1, degree + 1)])
