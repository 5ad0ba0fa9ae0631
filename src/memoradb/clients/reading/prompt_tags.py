"""Find the blocks of tags that clients put around a prompt."""

from __future__ import annotations

import re
from typing import Final

_ANY_TAG: Final = r"[A-Za-z][\w-]*"
_IMAGES: Final = re.compile(r"(?:\s*\[Image\])*")
"""Cursor's stand-ins for pictures, with which its message begins."""


def begins_with_block(text: str) -> bool:
    """Return whether a text begins with a complete block of any tag."""
    return end_of_blocks(text, _ANY_TAG) > 0


def is_block(text: str, tags: str = _ANY_TAG) -> bool:
    """Return whether a text consists of blocks whose tags match a pattern."""
    end = end_of_blocks(text, tags)
    return end > 0 and not text[end:].strip()


def end_of_blocks(text: str, tags: str, position: int = 0) -> int:
    """Return where the complete blocks end that follow each other from a position on."""
    opening = re.compile(rf"\s*<({tags})(?: [^<>]*)?>")
    while found := opening.match(text, position):
        closing = f"</{found[1]}>"
        if (end := text.find(closing, found.end())) < 0:
            break
        position = end + len(closing)
    return position


def without_last_blocks(text: str, tags: str) -> str:
    """Remove the blocks at the end of a text that begin a line."""
    closing, end = re.compile(rf"</({tags})>\s*"), len(text)
    while found := closing.fullmatch(text, max(0, text.rfind("</", 0, end)), end):
        start = text.rfind(f"\n<{found[1]}", 0, end)
        if start < 0 or not is_block(text[start:end], tags):
            break
        end = start
    return text[:end]


def unwrapped(message: str, tag: str) -> str | None:
    """Return what a wrapper holds, if only other blocks come before it. The prompt may have the same tag."""
    if not tag:
        return None
    images = _IMAGES.match(message)
    start = end_of_blocks(message, rf"(?!{tag}\b){_ANY_TAG}", images.end() if images else 0)
    if not (opening := re.compile(rf"\s*<{tag}(?: mode=[^<>]*)?>").match(message, start)):
        return None
    rest, depth = message[opening.end() :], 1
    for found in re.finditer(rf"<(/?){tag}(?: [^<>]*)?>", rest):
        depth += -1 if found[1] else 1
        if not depth:
            if is_block(rest[found.end() :]):  # an attached file may have the closing tag too
                return rest[: found.start()]
            break
    held, is_closed, _ = rest.rpartition(f"</{tag}>")
    return held if is_closed else rest


def without_app_instructions(prompt: str) -> str:
    """Remove the blocks that Conductor puts before a prompt for the assistant that it runs."""
    return prompt[end_of_blocks(prompt, "system[_-]instruction") :]
