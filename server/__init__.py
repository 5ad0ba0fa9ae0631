"""Network access to a database over HTTP, the wire protocol, Bolt, MCP and the hook.

Start with ``session/``. The protocols in ``http/``, ``wire/``, ``bolt/``, ``mcp/`` and ``hook/`` each decode to a
``request``. The session admits it and hands it to a route: ``running.local_route``, or the one in ``cluster/`` or
``fleet/``. ``app`` starts and stops the listeners according to ``config``, which ``settings`` fills.

- ``access/`` checks passwords and tokens, and tells a caller's rights.
- ``running/`` runs a request on the event loop or in a worker, and makes a write happen once.
- ``tenants/`` opens, limits and drops the databases of a server that has several.
- ``observing/`` has the metrics and logs.
- ``readers/`` moves long reads to other processes.
- ``forwarding/`` sends requests to another server, for ``cluster/`` and ``fleet/``. ``peers/`` has the addresses and
  certificates by which servers know each other.
- ``transport/`` bounds connections and bytes in flight, and decodes and encodes large messages in pieces.
- ``client/`` implements ``memoradb.connect``, and shares ``formats/`` with the protocols.
- ``webui/`` is the web UI, built from ``ui/``.

The loose modules:

- A session is one client. It enters through an ``endpoint``: a server's ports, or the listener of a shared directory.
  All endpoints of a database share one ``core``, with its counters and transactions.
- ``options`` has read levels and bookmarks, and ``fields`` refuses unknown fields of a request.
- ``items`` is the simple node, edge and vector API, and ``changes`` the change feed.
- ``models`` gives all databases the embedding and the language model of the settings.
- ``repository_updates`` tells a store of a repository's new commits, and ``backup`` keeps a backup in step.
- ``proxy`` serves the ports when another process has the database open.
"""

if __name__ != "memoradb.server":
    raise ImportError("server/ is the package memoradb.server: write `import memoradb.server`")
