"""The first stage of a read: select what may be read. Start with ``corpus``, the passages of some spaces.

``filters`` apply the caller's conditions, ``gate`` what an audience may read, and ``workspace`` what a hook may offer.
``messages``, ``turns`` and ``outline`` give the structure of conversations and notes.
"""
