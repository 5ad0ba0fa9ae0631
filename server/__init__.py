"""Network access to a database over HTTP, the wire protocol, Bolt, MCP and the hook.

Start with ``session``. The protocols in ``http/``, ``wire/``, ``bolt/``, ``mcp/`` and ``hook/`` each decode to a
``request``. The session admits it and hands it to a route: ``local_route``, or the one in ``cluster/``. ``app`` starts
and stops the listeners according to ``config``. ``client/`` implements ``memoradb.connect``, and shares ``formats/``
with them.

- A session is one client. It enters through an ``endpoint``: a server's ports, or the door of a shared directory.
  All endpoints of a database share one ``core``, with its counters and ``transactions``.
- ``databases`` opens and closes those of ``serve --databases``, and ``database_statements`` creates and drops them.
  ``recalling`` asks several of them at once, and ``stored`` takes them from an object store.
  ``sync_directory`` lets their sync files go with them, and ``grace`` keeps dropped ones for some days.
  ``retaining`` applies the rules of retention of the closed ones, at their ``due_times``.
- ``writes`` commits a request with an id only once, ``retried`` keeps its answer, and ``attempts`` sends it again.
- ``on_loop`` runs the ``short_statements`` on the event loop, and hands the others to a worker.
  ``syncing`` waits for the disk on its behalf.
- ``workers`` gives each client its share of threads, and ``scheduler`` makes long statements take turns.
- ``quotas`` limits each database and user, and ``streaming`` sends large results as their clients take them.
- ``readers/`` moves long reads to other processes.
- ``forwarding/`` sends requests to another server, for ``cluster/`` and ``fleet/``.
- ``transport/`` bounds connections and bytes in flight, and decodes and encodes large messages in pieces.
- ``items`` is the simple node, edge and vector API, and ``changes`` the change feed.
- ``authority`` tells who a client is and what it may do, and ``administration`` runs its statements about users.
  ``provider`` verifies the tokens of an identity provider.
- ``models`` gives all databases the embedding and the language model of the settings.
- ``options`` has read levels and bookmarks.
- ``owner_token`` is the credential of a server that was given none, and ``token_file`` reads a token for either side.
- ``webui/`` is the window, built from ``ui/``.
- ``proxy`` serves the ports when another process has the database open.
- ``peers/`` has the addresses and certificates by which servers know each other.
- ``fleet/`` lets several servers share the databases of one object store.
- ``settings``, ``tokens``, ``backup``, ``statement_log`` and ``metrics`` are what an operator configures and watches.
  ``log_queue`` writes all logs without blocking.
"""

if __name__ != "memoradb.server":
    raise ImportError("server/ is the package memoradb.server: write `import memoradb.server`")
