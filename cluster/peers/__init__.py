"""The connections between members. Nothing here imports NumPy, since the voter process runs it.

- ``network`` keeps a voter's Raft connections. A ``connection`` is a ``stream`` of ``frames`` on one ``loop``.
- ``addresses`` resolves, listens and dials; ``joining`` admits a machine that has only the join token.
- ``authority`` issues certificates, and ``tls`` presents and checks them.
"""
