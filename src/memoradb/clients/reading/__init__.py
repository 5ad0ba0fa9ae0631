"""Read what assistants write.

``records`` parses a transcript, a ``reader`` interprets its records, and ``calls`` has the tool calls among them.
``blocks`` finds the tags around a prompt. ``loader`` reads instruction files.
"""
