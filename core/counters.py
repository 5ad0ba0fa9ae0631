"""What a statement has changed, as storage counts it and clients receive it."""

from msgspec import Struct, structs

from .scalars.serializable import SerializableStruct


class Counters(SerializableStruct, Struct):
    """The update counts reported in a statement's result summary."""

    nodes_created: int = 0
    nodes_deleted: int = 0
    relationships_created: int = 0
    relationships_deleted: int = 0
    properties_set: int = 0
    labels_added: int = 0
    labels_removed: int = 0
    indexes_added: int = 0
    indexes_removed: int = 0
    constraints_added: int = 0
    constraints_removed: int = 0

    @property
    def contains_updates(self) -> bool:
        """Whether any counter is non-zero."""
        return any(structs.astuple(self))
