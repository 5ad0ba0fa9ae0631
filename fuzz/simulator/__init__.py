"""Deterministic simulation of a Raft cluster: the real consensus and storage code on simulated machines.

A seed determines all timing, network behaviour and disk faults. Start with ``cluster``, which runs one ``scenario`` of
``faults`` and checks the ``invariants``. ``schedule``, ``network`` and ``node`` simulate time, links and machines. A
node runs a ``host``: the fast ``memory_host`` with its ``sessions``, or the real voter and engine of ``pair/``.
``clients`` and ``operator`` issue requests and membership changes. ``campaign`` runs many seeds and shrinks failures,
which ``recorder`` renders.
"""
