"""Find the files that an instruction file includes as ``@PATH``.

A repository's file is not the user's own, so it must not bring a file from elsewhere on the machine into the store.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable
from pathlib import Path
from typing import Final

MARKDOWN_SUFFIXES: Final = (".md", ".markdown", ".mdx")

_MENTION: Final = re.compile(r"(?<!\S)@([^\s\0]*\w)")
_CODE: Final = re.compile(r"```.*?```|~~~.*?~~~|`[^`\n]*`", re.DOTALL)


def mentions(text: str) -> list[str]:
    """Return the names that follow an ``@`` outside code. Some may be those of people or packages."""
    return _MENTION.findall(_CODE.sub("", text)) if "@" in text else []


def is_markdown(path: str) -> bool:
    """Return whether a file is named like Markdown."""
    return path.lower().endswith(MARKDOWN_SUFFIXES)


def target_of(including: str, name: str) -> str:
    """Return the real path that a name stands for, given the real path of the including file."""
    return os.path.realpath(Path(including).parent / os.path.expanduser(name))


def refusal(including: str, target: str) -> str | None:
    """Return why one file may not include another, if it may not. Both paths are real."""
    if not Path(target).is_relative_to(Path(including).parent):
        return "are outside the folder of the including file"
    return None if is_markdown(target) else "are not Markdown files"


def with_included(path: str, read: Callable[[Path], str]) -> list[str]:
    """Return a real path, and those that its file may include, also indirectly. They need not exist."""
    found = [path]
    for including in found:
        for name in mentions(read(Path(including))):
            target = target_of(including, name)
            if target not in found and not refusal(including, target):
                found.append(target)
    return found
