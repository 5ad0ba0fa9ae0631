"""Servers that share the databases of one object store.

``members`` lists the running servers, and its ``ring`` chooses each database's owner. ``keys`` are the secrets by which
the servers know each other.
"""
