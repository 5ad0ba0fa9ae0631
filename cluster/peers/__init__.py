"""The connections between members. Nothing here imports NumPy, since the voter process runs it.

- ``network`` keeps a voter's Raft connections. A ``connection`` is a ``stream`` of ``frames`` on one ``loop``.
- ``joining`` admits a machine that has only the join token.

Addresses and certificates are in ``server/peers/``.
"""
