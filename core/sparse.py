"""SciPy's compiled routines for compressed sparse rows.

Their extension module is loaded directly, which takes 0.5 ms instead of the 100 ms of importing ``scipy.sparse``.
"""

from __future__ import annotations

import importlib.machinery
import importlib.util
from collections.abc import Callable
from functools import cache
from types import ModuleType


@cache
def _module() -> ModuleType:
    package = importlib.util.find_spec("scipy")
    for folder in (package.submodule_search_locations if package is not None else None) or ():
        found = importlib.machinery.PathFinder.find_spec("_sparsetools", [f"{folder}/sparse"])
        if found is not None and found.loader is not None:
            module = importlib.util.module_from_spec(found)
            found.loader.exec_module(module)
            return module
    return importlib.import_module("scipy.sparse._sparsetools")  # as in a frozen application, which has no such folder


def sparse_routine(name: str) -> Callable[..., None]:
    """Return a routine of ``scipy.sparse._sparsetools``. It checks no bounds, and writes into its last arguments."""
    return getattr(_module(), name)
