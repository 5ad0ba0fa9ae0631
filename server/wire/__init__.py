"""The binary protocol behind ``memoradb://``.

``frames`` handles framing and checksums, and ``messages`` defines the messages and value encoding. Neither does I/O.
``listener`` serves connections on the event loop. The client is ``server.client.wire_client``.
"""
