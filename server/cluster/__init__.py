"""Serve clients on any member of a cluster. A server without a cluster does not import this package.

Start with ``session``, which decides where each request runs.

- ``member`` is what the server needs of the cluster, and ``gateway`` lets an event loop wait for it.
- ``writes`` runs writes on the leader, once each. ``texts`` recognises them, and ``group_commit`` batches them.
  ``fingerprints`` refuses a reused idempotency key.
- ``link`` sends requests to the leader in the wire protocol, and ``forwarded`` receives them there.
"""
