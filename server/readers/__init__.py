"""Reader processes, which run long reads outside the interpreter that serves writes (``serve --workers``).

Start with ``pool``, which decides what moves. ``reader`` is the server's end of one process, ``process`` its program,
and ``messages`` what they exchange. A reader only ever saves work: what it fails to answer, the server runs itself.
"""
