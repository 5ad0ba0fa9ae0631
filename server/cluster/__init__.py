"""Bring the requests of a member's clients to the leader. A server without a cluster does not import this package.

What the members do among themselves, such as voting, replicating and joining, is in the top-level ``cluster/``.
Start with ``route``, which decides where each request runs.

- ``member`` is what a route needs of the cluster, and ``gateway`` lets an event loop wait for it.
- ``writes`` runs writes on the leader, and ``group_commit`` batches them.
- ``../forwarding/`` sends requests to the leader, and ``forwarded`` accepts them there.
"""
