"""A host with the real storage engine, on a disk in memory that loses, tears and damages what a disk may."""

from __future__ import annotations

import random
from typing import TYPE_CHECKING, Final

import numpy as np

from memoradb.consensus.member import Member
from memoradb.consensus.raft.membership import Configuration
from memoradb.core.arrays import slots_of
from memoradb.core.columns import lift
from memoradb.server.replica import Replica
from memoradb.storage.disk.vfs_memory import MemoryVfs
from memoradb.storage.view import Element, GraphWriter

from .host import Command

if TYPE_CHECKING:
    from .node import Node

PATH: Final = "/db"
GRAPH: Final = "6d656d6f-7261-4000-8000-000000000001"


class StorageHost:
    """Each value is a node of the graph, with its key as label, and a relationship to the one before it."""

    member: Member

    def __init__(self, begins: Configuration | None, seed: int) -> None:
        """``begins``: as for ``MemoryHost``; ``seed`` decides what a crash leaves."""
        self.vfs = MemoryVfs(seed)
        self._begins = begins
        self._choice = random.Random(seed)

    @property
    def doubts(self) -> bool:
        return self._replica.log.doubts

    def start(self, node: Node) -> None:
        self._replica = Replica(
            self.vfs,
            PATH,
            node.id,
            node.config,
            node,
            node.chance,
            GRAPH,
            self._begins,
            joins=self._begins is None,
            observer=node.observer,
        )
        self.member = self._replica.member

    def crash(self, luck: float) -> None:
        if luck == 1:
            self._replica.close()
        self.vfs = self.vfs.crash()

    def damage(self, luck: float) -> bool:
        files = [
            (path, data) for path, data in sorted(self.vfs.files().items()) if "/lock" not in path and data.strip(b"\0")
        ]
        if not files:
            return False
        path, data = self._choice.choice(files)
        changed = bytearray(data)
        written = len(data.rstrip(b"\0"))
        changed[int(luck * written)] ^= 1 << self._choice.randrange(8)
        self.vfs.overwrite(path, bytes(changed))
        return True

    def sync(self) -> None:
        self._replica.sync()

    # --- clients

    def write(self, command: Command) -> int:
        label = f"Key{command.key}"

        def work(view: GraphWriter) -> None:
            before = view.nodes_with_label(label)
            slots = view.create_nodes(1, [label, "Value"], {"value": lift([command.value])})
            if before:
                view.create_relationships("AFTER", slots, np.array([before.max()], np.int64), {})

        return self._replica.write(work, command.client, command.number)[1]

    def read(self, key: int) -> list[int]:
        view = self._replica.engine.snapshot()
        slots = slots_of(view.nodes_with_label(f"Key{key}"))
        return view.property(Element.NODE, slots, "value").values() if len(slots) else []

    def rest(self) -> None:
        self._replica.rest()

    def state_hash(self) -> bytes:
        return self._replica.engine.snapshot().state_hash()
