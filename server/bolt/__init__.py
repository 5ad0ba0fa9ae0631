"""Bolt 4.0 to 5.8, the protocol of Neo4j's drivers. Start with ``conversation``.

- Without input or output: ``framing`` has the handshake and the chunks, ``unpacking`` and ``packing`` have PackStream,
  and ``answers`` builds summaries and failures.
- ``conversation`` turns a client's messages into requests of a session, and ``routing`` answers ROUTE.
- ``records`` keeps an open result, and paces its statement by the client's PULLs.
- ``listener`` puts all this on a ``transport.connection``, also inside a ``websocket``.
"""
