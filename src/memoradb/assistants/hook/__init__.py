"""``memoradb memory hook``: remind an assistant of fitting memories, and store what was said.

- ``command`` is the process that a client starts. It forwards the event unparsed, and imports almost nothing.
- ``serving`` answers it in the store's holder, with ``memory.briefing`` and ``memory.remind``.
- ``background`` is a detached process that runs ``capture``, and holds the store if no other process does.
- ``events`` knows the clients' formats.
"""

OPTIONS = b"\0"
"""Precedes each of the hook's own options, as ``name=value``. Two end them, and the client's event follows."""
PRINT, WRITE = b"p", b"w"
"""The first byte of the holder's reply: print the text, or write it to Goose's file."""
SAID, NOTHING_SAID = b"+", b"-"
"""The second byte: whether the event has something to capture. The text follows."""
PROBE = "MemoraDBDoctor"
"""The name of the event of ``memoradb doctor``, and the holder's whole reply to it."""
