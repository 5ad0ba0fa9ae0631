"""The marks of a command that MemoraDB runs as its language model.

That command may be an assistant with MemoraDB's hook and tools. It must not be captured, which would feed each request
into the next, nor be given memories or tools. No mark survives every client, so there are three.
"""

import os

VARIABLE = "MEMORADB_MODEL_REQUEST"
"""Set in the command's environment."""
FOLDER_PREFIX = "memoradb-model-request-"
"""Starts the name of its working directory."""
OPENING = "This is an automatic request from MemoraDB."
"""Starts each prompt."""


def is_marked(folder: str, prompt: str = "") -> bool:
    """Return whether a session's folder or prompt has the mark."""
    return os.path.basename(folder.rstrip("/\\")).startswith(FOLDER_PREFIX) or prompt.startswith(OPENING)
