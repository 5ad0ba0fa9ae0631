"""Import optional packages, and say how to install those that are missing."""

from __future__ import annotations

from functools import cache
from importlib import import_module
from importlib.util import find_spec
from typing import Any

from .errors import MissingExtra


@cache
def extra_hint(extra: str) -> str:
    """Say how to add an extra to this installation. Every message about a missing extra uses this."""
    from .host.installation import Installation  # importlib.metadata is slow to import

    return f"Install the extra `{extra}` with: {Installation.current().command_for(extra)}"


def has_embed_extra() -> bool:
    """Return whether the packages that run an embedding model are installed."""
    return all(map(find_spec, ("huggingface_hub", "tokenizers")))


def import_extra(module: str, extra: str, feature: str) -> Any:
    """Import a module of an extra, or raise ``MissingExtra`` naming the feature that needs it."""
    try:
        return import_module(module)
    except ImportError as error:
        raise MissingExtra(f"{feature} needs {module}.", hint=extra_hint(extra)) from error
