"""Network access to a database over HTTP, the wire protocol and MCP.

Start with ``app``, which starts and stops the listeners according to ``config``. The protocols live in ``http/``,
``wire/`` and ``mcp/``, and run statements through ``session``. ``client/`` implements ``memoradb.connect``.

- A ``session`` is one client. It enters through an ``endpoint``: a server's ports, or the door of a shared directory.
  All endpoints of a database share one ``core``, with its counters and ``transactions``.
- ``workers`` gives each client its share of threads, and ``scheduler`` makes long statements take turns.
- ``readers/`` moves long reads to other processes.
- ``transport/`` bounds connections and bytes in flight, and decodes and encodes large messages in pieces.
- ``items`` implements the simple node, edge and vector API.
- ``changes``, ``summary`` and ``retried`` provide the change feed, statement summaries and results of retried writes.
- ``options`` has read levels and bookmarks, ``attempts`` the rules for retries, and ``cluster/`` a member's sessions.
- ``window_key`` is the secret in the link to the window; ``webui/`` is the window, built from ``ui/``.
- ``proxy`` serves the ports when another process has the database open.
- ``replica`` connects storage and consensus into one member of a Raft group.
- ``settings``, ``tokens``, ``backup``, ``statement_log`` and ``metrics`` are what an operator configures and watches.
"""

if __name__ != "memoradb.server":
    raise ImportError("server/ is the package memoradb.server: write `import memoradb.server`")
