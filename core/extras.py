"""Import optional packages, and say how to install those that are missing."""

from __future__ import annotations

from importlib import import_module
from typing import Any

from .errors import MissingExtra


def import_extra(module: str, extra: str, feature: str) -> Any:
    """Import a module of an extra, or raise ``MissingExtra`` naming the feature that needs it."""
    try:
        return import_module(module)
    except ImportError as error:
        # pip takes the extra's requirements from the installed MemoraDB, wherever that came from.
        hint = f'Install it with: pip install "memoradb[{extra}]"'
        raise MissingExtra(f"{feature} needs {module}.", hint=hint) from error
