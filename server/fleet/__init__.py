"""Servers that share the databases of one object store.

``members`` lists the running servers, and its ``ring`` chooses each database's owner. ``gossip`` keeps that list,
starting from the ``seeds`` in the store. ``keys`` are the secrets by which the servers know each other.
``statements`` shows and drains the servers.

Start with ``fleet``, which joins a server. Its ``route`` sends each request over one of the ``links`` to the ``owner``.
"""
