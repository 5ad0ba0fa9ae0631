"""Send the requests of a server's clients to another server: a cluster's leader, or a database's owner in a fleet.

``sender`` is what the routes of both have in common. It sends over a ``link`` in the wire protocol, and ``receiver``
serves the other end. ``waits`` holds requests without occupying threads.
"""
