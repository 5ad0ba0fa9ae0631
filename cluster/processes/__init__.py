"""The sockets, threads and clocks around a member's two state machines.

- ``voter_process`` is the child process that drives ``Voter``. ``pace`` adapts its timeouts.
- ``link`` is the engine's end: it starts the child and feeds ``Replica``.
- ``control`` has the messages that the two exchange beside the state machines' words.
- ``locks`` keeps a second engine or voter off the directory.
"""
