"""The marks of erased items, outside an operation."""

from types import SimpleNamespace as Having

from memoradb.memory.graph.erased import Erased


def marks_in(notes):
    """Return the marks of a store that has only these notes."""
    writer, storage = Having(put_note=notes.__setitem__), Having(store=Having(notes=notes))
    return Erased(Having(context=Having(writer=writer), state=Having(engine=Having(storage=storage))))
