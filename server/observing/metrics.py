"""Collect a server's metrics, and format them for Prometheus. ``metrics_help`` defines each name."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from itertools import accumulate
from typing import TYPE_CHECKING, Any, Final

from memoradb.core.errors import StorageError
from memoradb.core.text.printable import printable
from memoradb.core.version import __version__
from memoradb.database import Database
from memoradb.storage.engine import Engine
from memoradb.storage.erasure.receipts import latest
from memoradb.storage.erasure.register import AWAITED

from ..core import BUCKETS_MS
from ..endpoint import Endpoint
from .log_queue import STDERR, STDOUT
from .metrics_help import HELP, Metrics

if TYPE_CHECKING:
    from memoradb.backup.follower import Status

BEHIND_SECONDS: Final = 5.0
"""The lag from which health reports a backup as behind."""

_COUNTER: Final = re.compile(
    r"statements(?!_running).*|statement_.*|.*_(hits|misses|failures|replayed|replaced|corrected)"
    r"|store_(requests.*|time_ms|takeovers)|fleet_(forwarded|retries)|databases_(fenced|handed_over)"
    r"|cluster_catch_ups|log_lines_dropped|plans_compiled|compiled_runs.*"
    r"|commits|checkpoints|log_bytes|log_syncs|backup_sent_bytes|databases_opened|databases_dropped|quota_refusals"
)
"""The names of the metrics that only grow. All others are gauges."""

_WORDS: Final = (str, bool, list, dict)


def health(endpoint: Endpoint) -> dict[str, object]:
    """Return the health report. It omits the reason for a failure, which names paths."""
    endpoint.note_activity()
    storage, cluster = endpoint.core.database.storage, endpoint.route.health()
    counts = {"nodes": storage.statistics.nodes(), "relationships": storage.statistics.relationships()}
    stalls = [database.storage.sync_watch.review() for database in _covered(endpoint)]
    is_healthy = storage.failure is None and cluster.get("state", "ok") == "ok" and not any(stalls)
    return {
        "status": "healthy" if is_healthy else "unhealthy",
        **({"unsynced_seconds": _unsynced_seconds(endpoint)} if any(stalls) else {}),
        "version": __version__,
        "cluster": cluster,
        "position": storage.position,
        "background": _background_health(endpoint),
        **({} if endpoint.authority.has_limits else counts),
        **({"backup": _backup_health(endpoint.backup_status())} if endpoint.backup_status else {}),
    }


def words_of_state(report: dict[str, Any]) -> dict[str, object]:
    """Return what a stranger may know of a health report: no version and no number.

    >>> words_of_state({"status": "healthy", "version": "1.0", "backup": {"state": "ok", "position": 7}})
    {'status': 'healthy', 'backup': {'state': 'ok'}}
    """
    kept = {name: value for name, value in report.items() if name != "version" and type(value) in _WORDS}
    return {name: words_of_state(value) if type(value) is dict else value for name, value in kept.items()}


def _unsynced_seconds(endpoint: Endpoint) -> float:
    return round(max(database.storage.sync_watch.age() for database in _covered(endpoint)), 3)


def _background_health(endpoint: Endpoint) -> dict[str, object]:
    tasks = {failure.task for database in _covered(endpoint) for failure in database.storage.background.current()}
    return {"state": "failing" if tasks else "ok", "failing": sorted(tasks)}


def _backup_health(status: Status) -> dict[str, object]:
    state = "failing" if status.error else "behind" if status.behind_seconds > BEHIND_SECONDS else "ok"
    return {"state": state, "position": status.position, "behind_seconds": round(status.behind_seconds, 3)}


def _backup_metrics(status: Status) -> Metrics:
    names = ("position", "behind_positions", "behind_seconds", "sent_bytes", "failures")
    return {"backup_failing": int(bool(status.error))} | {f"backup_{name}": getattr(status, name) for name in names}


def _pending_erasures(storage: Engine, asks_copies: bool) -> int:
    if not (number := latest(storage.store.snapshot().notes)):
        return 0
    with suppress(StorageError):
        copies = storage.purger.register.copies(AWAITED) if asks_copies else []
        followed = [copy.erasure for copy in copies if copy.is_awaited]
        return number - min(number, storage.purger.purged, *followed)
    return number  # a failed disk must not take the other metrics with it


async def collect(endpoint: Endpoint, in_worker: Callable[[Callable[[], Metrics]], Awaitable[Metrics]]) -> Metrics:
    """Return all metrics. Those of a server with a store need no worker, since all may be waiting for that."""
    storage = endpoint.core.database.storage
    has_files, engines = storage.path is not None, [database.storage for database in _covered(endpoint)]

    def from_files() -> Metrics:
        pending = sum(_pending_erasures(engine, asks_copies=has_files) for engine in engines)
        return {"history_horizon": storage.history.horizon, "erasures_pending": pending}

    found = await in_worker(from_files) if has_files else from_files()
    return {**_from_memory(endpoint), **found}


def _covered(endpoint: Endpoint) -> list[Database]:
    """Return the endpoint's database, and for a whole server also the open ones."""
    others = endpoint.databases.endpoints() if endpoint.databases and endpoint.system is endpoint else []
    return [served.core.database for served in (endpoint, *others)]


def _from_memory(endpoint: Endpoint) -> Metrics:
    core, readers = endpoint.core, endpoint.readers
    served, storage = core.served, core.database.storage
    return {
        **storage.metrics(),
        **core.database.query_engine.metrics(),
        **endpoint.route.metrics(),
        **(endpoint.databases.metrics() if endpoint.databases and endpoint.system is endpoint else {}),
        **(_backup_metrics(endpoint.backup_status()) if endpoint.backup_status else {}),
        **(endpoint.certificate.metrics() if endpoint.certificate else {}),
        "healthy": int(health(endpoint)["status"] == "healthy"),
        "log_unsynced_seconds": _unsynced_seconds(endpoint),
        "background_failing": sum(len(database.storage.background.current()) for database in _covered(endpoint)),
        "model_failing": int(endpoint.models is not None and endpoint.models.are_failing(_covered(endpoint))),
        "statements": served.statements,
        "statements_running": core.running,
        "statements_on_loop": served.on_loop,
        "statements_in_readers": readers.answered if readers else 0,
        "quota_refusals": endpoint.quotas.refusals if endpoint.quotas else 0,
        "quota_used_bytes": storage.pipeline.size_quota.bytes if storage.pipeline.size_quota else 0,
        "readers_ready": len(readers.ready) if readers else 0,
        "readers_replaced": readers.replaced if readers else 0,
        "statements_slow": endpoint.log.slow,
        "statement_errors": served.errors,
        "statement_log_dropped": endpoint.log.dropped,
        "log_lines_dropped": STDERR.dropped + STDOUT.dropped,
        "statement_time_ms": served.time_ns / 1e6,
        "transactions_open": len(core.transactions),
        "statements_by_protocol": dict(served.by_protocol),
        "statements_by_principal": dict(served.by_principal),
    }


def prometheus_text(metrics: Metrics, standard_names: bool = False) -> bytes:
    r"""Format metrics in the Prometheus exposition format, version 0.0.4.

    With ``standard_names``, the counters follow its conventions: they end in ``_total``, and count times in seconds.

    >>> print(prometheus_text({"nodes": 3, "statements_by_principal": {'a"\n': 2}}).decode(), end="")
    # HELP memoradb_nodes Nodes in the graph.
    # TYPE memoradb_nodes gauge
    memoradb_nodes 3
    # HELP memoradb_statements_by_principal Statements finished, by principal.
    # TYPE memoradb_statements_by_principal counter
    memoradb_statements_by_principal{principal="a\"\\u000a"} 2
    """
    lines: list[str] = []
    for name, value in metrics.items():
        series = f"memoradb_{name}"
        description = HELP.get(name) or name.replace("_", " ").capitalize()
        if standard_names and name.endswith("_ms") and not isinstance(value, dict):
            series = series.removesuffix("_ms") + "_seconds"
            description = description.replace("milliseconds", "seconds")
            value /= 1e3
        if standard_names and kind_of(name) == "counter":
            series += "_total"
        lines.append(f"# HELP {series} {description}.")
        lines.append(f"# TYPE {series} {kind_of(name)}")
        if isinstance(value, dict):
            counts: Counter[str] = Counter()  # two names may look alike once escaped, and a series must be unique
            for key, count in value.items():
                counts[printable(key, keep="").replace("\\", "\\\\").replace('"', '\\"')] += count
            label = name.rpartition("_by_")[2]
            lines += [f'{series}{{{label}="{key}"}} {count}' for key, count in sorted(counts.items())]
        else:
            lines.append(f"{series} {value}")
    return "".join(f"{line}\n" for line in lines).encode()


def latency_text(latencies: Mapping[str, list[int]]) -> bytes:
    """Format ``Served.latencies`` as a Prometheus histogram."""
    name, bounds = "memoradb_statement_seconds", [*(f"{ms / 1e3:g}" for ms in BUCKETS_MS), "+Inf"]
    lines = [f"# HELP {name} Elapsed time of statements, including waiting.", f"# TYPE {name} histogram"]
    for protocol, (*counts, total_ns) in sorted(latencies.items()):
        label = f'protocol="{protocol}"'
        lines += [f'{name}_bucket{{{label},le="{le}"}} {n}' for le, n in zip(bounds, accumulate(counts), strict=True)]
        lines += [f"{name}_sum{{{label}}} {total_ns / 1e9}", f"{name}_count{{{label}}} {sum(counts)}"]
    return "".join(f"{line}\n" for line in lines).encode()


def kind_of(name: str) -> str:
    """Return a metric's type in the Prometheus format."""
    return "counter" if _COUNTER.fullmatch(name) else "gauge"
