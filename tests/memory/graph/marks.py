"""The marks of erased items, outside an operation."""

from types import SimpleNamespace as Having

from memoradb.memory.graph.erased import Erased


def marks_in(notes):
    """Return the marks of a store that has only these notes."""
    return Erased(Having(context=Having(writer=Having(put_note=notes.__setitem__)), notes=notes))
