"""The help lines of the metrics. A metric without one is described by its name."""

from __future__ import annotations

from typing import Final

_CACHES: Final = {
    "history_view": "past states",
    "cold_cache": "decompressed data of old checkpoints",
    "decoded_cache": "decoded values",
}
_PLANS: Final = {"plan_cache": "Plans", "plan_cache_as_of": "Plans about the past"}

HELP: Final = {
    "healthy": "1 if the server is healthy, else 0",
    "statements": "Statements finished",
    "statement_errors": "Statements that failed",
    "statements_by_protocol": "Statements finished, by protocol",
    "statements_by_principal": "Statements finished, by principal",
    "statement_time_ms": "Total elapsed time of statements, in milliseconds",
    "statements_on_loop": "Short reads answered without a worker",
    "statements_in_readers": "Long reads answered by a reader process",
    "statements_slow": "Statements that took slow_statement_ms or longer",
    "statements_running": "Requests running or waiting for a worker",
    "statement_log_dropped": "Entries that the statement log lost",
    "quota_refusals": "Requests that a quota refused, in all databases",
    "quota_used_bytes": "Size that counts towards a quota; 0 until the first write under one",
    "readers_ready": "Reader processes that keep up with the log",
    "readers_replaced": "Reader processes that died or were stuck",
    "transactions_open": "Explicit transactions of clients",
    "databases_open": "Databases that are open, apart from system",
    "databases_opened": "Times that a database was opened",
    "databases_bytes": "Memory of the graphs and transactions of all open databases",
    "nodes": "Nodes in the graph",
    "relationships": "Relationships in the graph",
    "commits": "Commits since the database was opened",
    "transactions": "Number of the latest transaction",
    "log_position": "Log position of the latest commit",
    "durable_position": "Log position of the latest commit on disk",
    "log_bytes": "Bytes written to the write-ahead log",
    "log_syncs": "Syncs of the write-ahead log",
    "log_segments": "Files of the write-ahead log",
    "log_archived_bytes": "Bytes of compressed log files",
    "checkpoints": "Checkpoints written",
    "checkpoint_failures": "Checkpoints that failed",
    "disk_free_bytes": "Free space on the database's disk",
    "disk_reserve_bytes": "Space that writes must leave free",
    "disk_low": "1 if writes are refused to keep the reserve, else 0",
    "graph_bytes": "Memory of the graph",
    "transaction_bytes": "Memory of open transactions",
    "memory_limit_bytes": "Limit for the graph and open transactions; 0 is none",
    "undo_bytes": "Memory of old versions kept for snapshots",
    "history_horizon": "The oldest log position that can be read",
    "history_replayed": "Commits replayed to rebuild past states",
    "history_views": "Cached past states",
    "plans_corrected": "Statements replanned because estimates proved wrong",
    **{f"{name}_hits": f"Lookups of {what} that the cache answered" for name, what in _CACHES.items()},
    **{f"{name}_misses": f"Lookups of {what} that the cache did not answer" for name, what in _CACHES.items()},
    **{f"{name}_bytes": f"Memory of cached {what}" for name, what in _CACHES.items()},
    **{f"{name}_text_hits": f"{what} found by exact text" for name, what in _PLANS.items()},
    **{f"{name}_fingerprint_hits": f"{what} found ignoring literals" for name, what in _PLANS.items()},
    **{f"{name}_misses": f"{what} compiled" for name, what in _PLANS.items()},
    **{f"{name}_hit_rate": "Hits per lookup, from 0 to 1" for name in (*_CACHES, *_PLANS)},
}
