"""The files that ``memoradb install`` writes, and their entries.

- ``client`` builds the usual entries. ``launch`` and ``scripts`` supply the commands in them.
- ``entries`` merges entries into a text, and checks that nothing else changes.
- ``json_text``, ``toml_text`` and ``yaml_text`` each have ``load``, ``insert`` and ``delete``. They splice the text
  instead of serialising it again, so comments and layout stay.
- ``files`` reads, backs up and replaces files.
"""

from typing import Any

NAME = "memoradb"

Keys = tuple[Any, ...]
"""The keys and list indexes that lead to a value in a document."""


def newline(text: str) -> str:
    """Return the line ending that a text uses."""
    return "\r\n" if "\r\n" in text else "\n"


def append_lines(text: str, lines: str) -> str:
    """Append lines with the text's own line ending."""
    return text + (("\n" if text and not text.endswith("\n") else "") + lines).replace("\n", newline(text))
