"""The binary protocol behind ``memoradb://``.

``frames`` handles framing and checksums, and ``messages`` defines the messages and value encoding. Neither does I/O.
``listener`` serves connections on the event loop, and ``calls`` what only local processes may ask. The
client is ``server.client.wire_client``.
"""
