"""The marks of erased items, outside an operation."""

from types import SimpleNamespace as Having

from memoradb.memory.graph.erased import Erased


def marks_in(notes):
    """Return the marks of a store that has only these notes."""
    context = Having(writer=Having(put_note=notes.__setitem__))
    return Erased(Having(context=context, notes=notes, written_notes=notes))
