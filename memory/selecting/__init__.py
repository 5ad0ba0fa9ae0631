"""The first phase of a read: select what may be read. Start with ``request``, then ``admission``.

- ``request`` has what a caller asks for, and ``conditions`` what each of its filters means. ``masks`` computes those
  over arrays, and ``filters`` applies such functions.
- ``corpus`` has the passages of some spaces.
- ``gate`` tells what an audience may read, ``own_session`` what the asking session has already, and ``workspace`` what
  a hook may offer. ``admission`` joins conditions, gate and session for one search.
- ``messages``, ``turns`` and ``outline`` give the structure of conversations and notes.
"""
