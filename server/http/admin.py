"""The health, metrics and snapshot endpoints."""

from __future__ import annotations

from collections.abc import Mapping
from typing import ClassVar, Final

from ..observing.metrics import health, latency_text, prometheus_text, words_of_state
from .base import Handler

PROMETHEUS: Final = "text/plain; version=0.0.4; charset=utf-8"


class HealthHandler(Handler):
    """GET /api/v1/health: a load balancer needs no token, but without one it gets no version and no number."""

    def authenticate(self) -> None:
        return None

    def report(self) -> dict[str, object]:
        """Return what the client may know."""
        return words_of_state(health(self.endpoint)) if self.is_stranger else health(self.endpoint)

    async def get(self) -> None:
        report = self.report()
        self.answer(report, 200 if report["status"] == "healthy" else 503)


class LiveHandler(HealthHandler):
    """GET /api/v1/health/live: 200 while the process answers, whatever its disk, store and peers do."""

    async def get(self) -> None:
        self.endpoint.note_activity()
        self.answer({"status": "alive"})


class ReadyHandler(HealthHandler):
    """GET /api/v1/health/ready: 200 if clients should be sent here, which is healthy and not drained; else 503."""

    async def get(self) -> None:
        report = self.report()
        is_drained = self.endpoint.is_draining or self.endpoint.route.health().get("drained")
        is_ready = report["status"] == "healthy" and not is_drained
        self.answer(report | {"ready": is_ready}, 200 if is_ready else 503)


class MetricsHandler(Handler):
    """GET /api/v1/metrics: JSON, or Prometheus text if the ``Accept`` header requests it."""

    needs_access = False  # a token may be limited to the metrics
    accepts_stale = True  # or the metrics would end just when they tell of the store's absence
    needs_engine = True
    counts: ClassVar[Mapping[str, int]] = {"standard_names": 0}

    async def get(self) -> None:
        metrics = await self.session.metrics()
        if self.accepts("text/plain") or self.accepts("openmetrics"):
            text = prometheus_text(metrics, standard_names=bool(self.count("standard_names")))
            self.send_bytes(text + latency_text(self.session.latencies()), PROMETHEUS)
        else:
            self.answer(metrics)


class SnapshotHandler(Handler):
    """POST /api/v1/snapshot: write a checkpoint now."""

    success, needs_engine = 201, True
    has_optional_body = True

    async def post(self) -> None:
        await self.body()
        position, durable = await self.session.checkpoint()
        self.answer({"status": "ok", "position": position, "durable": durable}, 201)
