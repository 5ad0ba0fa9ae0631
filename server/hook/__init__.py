"""The holder's side of the protocol ``hook``. The process that an assistant starts is in ``assistants.hook``.

``events`` knows the assistants' formats, ``serving`` answers them, and ``delivery`` gets the text from
``memory.briefing`` and ``memory.remind``. That process imports only the constants here, ``environment`` and
``open_turns``. ``notes`` and ``waiting`` keep track of a turn from its prompt on, and ``starts`` of the
times before which no turn is captured.

``capture`` stores an ended turn, and ``outcomes`` notes how that went. ``capture_queue`` runs both in the holder
where it can; otherwise the hook starts a process for them.
"""

OPTIONS = b"\0"
"""Precedes each of the hook's own options, as ``name=value``. Two end them, and the client's event follows."""
SPACES = ("--space", "--read-space")
"""The options that bind the hook to spaces."""
REMOTE = ("--url", "--token-file", "--ca-file")
"""The options with which the holder asks a server instead of its own store."""
PRINT, WRITE = b"p", b"w"
"""The first byte of the holder's reply: print the text, or write it to Goose's file."""
UNABLE = "unable"
"""The option by which the hook says that it could not deliver a reply of this kind, ``PRINT`` or ``WRITE``."""
FAULT, QUIET = "fault", "quiet"
"""The options with a line about a failure that the user is to read, and with the wish to read no other line."""
SENT, STORE, PROCESS = "sent", "store", "process"
"""The options of a hook that captures: the event's time, the store beside which it is noted, and the client."""
HOME = "home"
"""The option for each variable of such a hook that names a home folder. The holder may have another environment."""
ENVIRONMENT = "environment"
"""The option with such a hook's ``capture_environment``."""
PRINCIPAL = "memoradb memory hook"
"""The name under which captured turns are written."""
SAID, NOTHING_SAID = b"+", b"-"
"""The second byte: whether the hook is to start a process that captures the event. The text follows."""
FAILURE_SIGNS = (b"rror", b"RROR", b"ERR!", b"xception", b"FAIL", b"atal", b"FATAL", b"panic", b"undefined: ")
FAILURE_SIGNS += (b"ECONN", b"ENOENT", b"EACCES", b"EADDR", b"EPERM", b"Segmentation fault", b"command not found")
"""Parts of the errors that ``reminding.prompts`` looks up. Output without any of them counts as a success."""
PROBE = "MemoraDBDoctor"
"""The name of the event of ``memoradb doctor``, and the holder's whole reply to it."""
DELIVERY_MS = 50
"""Time kept for the reply to reach the hook. What is ready later goes with the next event."""
SENDS_RECEIPT, RECEIPT = "receipt", b"!"
"""The byte that the hook sends once it has written the text. A holder of 0.9.0 awaits it only after the option."""
