"""The health, metrics and snapshot endpoints."""

from __future__ import annotations

from typing import Final

from memoradb.core.version import __version__

from ..metrics import collect, prometheus_text
from .base import Handler

PROMETHEUS: Final = "text/plain; version=0.0.4; charset=utf-8"


class HealthHandler(Handler):
    """GET /api/v1/health: unauthenticated, so that a load balancer needs no token."""

    def authenticate(self) -> None:
        return None

    async def get(self) -> None:
        storage = self.endpoint.core.database.storage
        is_healthy = storage.failure is None  # the reason names paths, so it is not public
        self.answer(
            {
                "status": "healthy" if is_healthy else "unhealthy",
                "version": __version__,
                "cluster": {"mode": "single", "role": "leader", "nodes": 1},
                "position": storage.position,
                "nodes": storage.statistics.nodes(),
                "relationships": storage.statistics.relationships(),
            },
            200 if is_healthy else 503,
        )


class MetricsHandler(Handler):
    """GET /api/v1/metrics: JSON, or Prometheus text if the ``Accept`` header requests it."""

    async def get(self) -> None:
        history = self.endpoint.core.database.storage.history
        metrics = collect(self.endpoint, await self.session.call(lambda: history.horizon))
        if any(form in self.request.headers.get("Accept", "") for form in ("text/plain", "openmetrics")):
            self.send_bytes(prometheus_text(metrics), PROMETHEUS)
        else:
            self.answer(metrics)


class SnapshotHandler(Handler):
    """POST /api/v1/snapshot: write a checkpoint now."""

    async def post(self) -> None:
        position, durable = await self.session.checkpoint()
        self.answer({"status": "ok", "position": position, "durable": durable}, 201)
