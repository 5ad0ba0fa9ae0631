"""The binary protocol behind ``memoradb://``.

``listener`` serves each connection on the event loop, and ``calls`` what only local processes may ask. The messages
are in ``server.formats``, and the client is ``server.client.wire_client``. ``rows`` streams a large result.
"""
