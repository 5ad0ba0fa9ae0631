"""Read what assistants write.

``records`` parses a transcript, a ``reader`` interprets its records, and ``calls`` has the tool calls among them.
``prompt_tags`` finds the tags around a prompt. ``loader`` reads instruction files.
"""
