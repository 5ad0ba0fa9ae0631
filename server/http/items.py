"""The routes of the simple API below ``/api/v1``."""

from __future__ import annotations

from collections.abc import Mapping
from typing import ClassVar

from memoradb.core.errors import ArgumentError, SchemaError
from memoradb.core.values import INTEGER_MAX

from ..items import Items, Object, Statement, inserted, no_node
from ..session import Session
from . import shapes
from .base import DIGITS_MAX, Handler
from .query import StatementHandler


class _WriteHandler(StatementHandler):
    needs_engine, success = True, 201
    part: ClassVar[str]

    @classmethod
    def statement(cls, session: Session, given: Object) -> Statement | None:
        return Items(session).insert(cls.part, given)

    async def post(self) -> None:
        item = await self.body()
        if (answer := await self.outcome(item)) is None:  # a batch creates the schema, or names a missing node
            await Items(self.session).batch({self.part: [item]})
        await self.send(answer or inserted(self.part, item), self.media_type, self.success)


class _ReadHandler(StatementHandler):
    needs_engine = True

    async def read(self, given: Object) -> None:
        try:
            answer = await self.outcome(given)
        except SchemaError:
            if (items := Items(self.session)).has_vector_index():
                raise
            await self.session.perform(items.create_schema)
            answer = await self.outcome(given)
        if answer is None:
            raise no_node(int(given["node_id"]))
        await self.send(answer, self.media_type)


class NodesHandler(_WriteHandler):
    """POST /api/v1/nodes."""

    takes, part = shapes.Node, "nodes"


class EdgesHandler(_WriteHandler):
    """POST /api/v1/edges."""

    takes, part = shapes.Edge, "edges"


class VectorsHandler(_WriteHandler):
    """POST /api/v1/vectors."""

    takes, part = shapes.Vector, "vectors"


class NodeHandler(_ReadHandler):
    """GET /api/v1/nodes/:id."""

    @classmethod
    def statement(cls, session: Session, given: Object) -> Statement:
        if len(text := given["node_id"]) > DIGITS_MAX or int(text) > INTEGER_MAX:
            raise no_node(text[: 2 * DIGITS_MAX])
        items, limits = Items(session), {name: given[name] for name in cls.counts}
        return items.search(int(text), **limits) if limits else items.node(int(text))

    async def get(self, identity: str) -> None:
        await self.read({name: self.count(name) for name in self.counts} | {"node_id": identity})


class RelatedHandler(NodeHandler):
    """GET /api/v1/nodes/:id/related?depth=2."""

    counts: ClassVar[Mapping[str, int]] = {"depth": 1}


class SimilarHandler(NodeHandler):
    """GET /api/v1/vectors/:id/similar?top_k=10."""

    counts: ClassVar[Mapping[str, int]] = {"top_k": 10}


class HybridHandler(_ReadHandler):
    """POST /api/v1/query/hybrid."""

    takes = shapes.Hybrid

    @classmethod
    def statement(cls, session: Session, given: Object) -> Statement:
        if type(identity := given.get("node_id")) is not int:
            raise ArgumentError("`node_id` must be a whole number.")
        return Items(session).search(identity, depth=given.get("depth", 2), top_k=given.get("top_k", 5))

    async def post(self) -> None:
        await self.read(await self.body())


class BatchHandler(Handler):
    """POST /api/v1/batch."""

    takes, success, needs_engine = shapes.Batch, 201, True

    async def post(self) -> None:
        self.answer(await Items(self.session).batch(await self.body()), self.success)
