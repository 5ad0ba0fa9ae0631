"""``memoradb memory hook``: remind an assistant of fitting memories, and store what was said.

- ``command`` is the process that a client starts. It imports almost nothing, and forwards the event unparsed to
  ``server.hook`` in the store's holder.
- ``background`` is a detached process that captures what the holder does not, and holds the store if no other process
  does.
- ``missed`` notes a capture and tries a failed one again, and ``late`` tells the person why the holder is silent.
- ``watching`` notices that the assistants' own files have changed, and ``following`` reads them in that process.
"""
