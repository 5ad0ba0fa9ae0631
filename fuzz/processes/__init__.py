"""Faults on a cluster of real processes: dropped packets, signals and full disks. Needs Linux, root and nftables.

Start with ``campaign``, which injects ``faults`` while the clients of ``workload`` record a history, and then judges
it. ``fleet`` does the same to servers that share an object ``store``, beside a ``paused`` reader, and checks their
``pasts``. Everything runs in the private namespaces of a ``sandbox``.
"""
