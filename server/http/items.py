"""The routes of the simple API below ``/api/v1``."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from typing import Any, ClassVar

from memoradb.core.errors import ArgumentError, EntityNotFound
from memoradb.core.values import INTEGER_MAX

from ..items import Items
from . import shapes
from .base import DIGITS_MAX, Handler


class ItemHandler(Handler):
    """Base class of the simple API's handlers."""

    needs_engine = True

    async def perform(self, work: Callable[[Items], Awaitable[object]]) -> None:
        """Run ``work`` in the request's session, and send its result as JSON."""
        await self.send_json(await work(Items(self.session)))

    async def create(self, work: Callable[[Items, dict[str, Any]], Awaitable[object]]) -> None:
        """Like ``perform``, for a write that the request's body describes."""
        body = await self.body()
        await self.send_json(await work(Items(self.session), body), 201)


def identity_of(text: str) -> int:
    """Parse a node id from the path. Raise ``EntityNotFound`` if it is out of range."""
    if len(text) > DIGITS_MAX or int(text) > INTEGER_MAX:
        raise EntityNotFound(f"There is no node {text[: 2 * DIGITS_MAX]}.", detail="NodeNotFound")
    return int(text)


class NodesHandler(ItemHandler):
    """POST /api/v1/nodes."""

    takes, success = shapes.Node, 201

    async def post(self) -> None:
        await self.create(Items.insert_node)


class NodeHandler(ItemHandler):
    """GET /api/v1/nodes/:id."""

    async def get(self, identity: str) -> None:
        await self.perform(lambda items: items.node(identity_of(identity)))


class RelatedHandler(ItemHandler):
    """GET /api/v1/nodes/:id/related?depth=2."""

    counts: ClassVar[Mapping[str, int]] = {"depth": 1}

    async def get(self, identity: str) -> None:
        depth = self.count("depth")
        await self.perform(lambda items: items.query_related(identity_of(identity), depth))


class EdgesHandler(ItemHandler):
    """POST /api/v1/edges."""

    takes, success = shapes.Edge, 201

    async def post(self) -> None:
        await self.create(Items.insert_edge)


class VectorsHandler(ItemHandler):
    """POST /api/v1/vectors."""

    takes, success = shapes.Vector, 201

    async def post(self) -> None:
        await self.create(Items.insert_vector)


class SimilarHandler(ItemHandler):
    """GET /api/v1/vectors/:id/similar?top_k=10."""

    counts: ClassVar[Mapping[str, int]] = {"top_k": 10}

    async def get(self, identity: str) -> None:
        top_k = self.count("top_k")
        await self.perform(lambda items: items.query_similar(identity_of(identity), top_k))


class BatchHandler(ItemHandler):
    """POST /api/v1/batch."""

    takes, success = shapes.Batch, 201

    async def post(self) -> None:
        await self.create(Items.batch)


class HybridHandler(ItemHandler):
    """POST /api/v1/query/hybrid."""

    takes = shapes.Hybrid

    async def post(self) -> None:
        body = await self.body()
        identity = body.get("node_id")
        if type(identity) is not int:
            raise ArgumentError("`node_id` must be a whole number.")
        depth, top_k = body.get("depth", 2), body.get("top_k", 5)
        await self.perform(lambda items: items.query_hybrid(identity, depth, top_k))
