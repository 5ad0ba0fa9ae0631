"""Operating a cluster: membership, leadership, upgrades and status. Start with ``machine``.

- In the voter, without I/O: ``machine`` routes commands and gathers reports, ``leader`` carries commands out,
  ``status`` interprets the reports, and ``messages`` is what they exchange.
- In the engine: ``operator`` talks to the machine, and ``procedures`` offers that to clients. ``erasures``
  tells from the reports who has yet to purge.
- On a directory: ``bootstrap`` starts or recovers a cluster, ``admission`` joins one, and ``anchor`` notices a copy.
  With ``--expect``, ``formation`` chooses between founding and joining, and ``forming`` does its I/O.
"""
