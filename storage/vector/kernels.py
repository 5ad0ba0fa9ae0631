"""Products and distances of codes: by NumKong if it can be imported, and otherwise by NumPy.

NumPy has no fast product of bytes, so it converts them to floats first.
"""

from __future__ import annotations

from functools import cache
from importlib import import_module
from typing import Any

import numpy as np
from numpy.typing import NDArray


class NumPyKernels:
    """Substitutes for the functions of NumKong that scans use, under the same names."""

    @staticmethod
    def dot(codes: NDArray[Any], code: NDArray[Any]) -> NDArray[np.float32]:
        """Return the dot product of each row with ``code``."""
        return codes.astype(np.float32) @ code.astype(np.float32)

    @staticmethod
    def sqeuclidean(codes: NDArray[Any], code: NDArray[Any]) -> NDArray[np.float32]:
        """Return the squared distance of each row from ``code``."""
        differences = np.subtract(codes, code, dtype=np.float32)
        return np.square(differences, out=differences).sum(axis=1)  # pairwise, so it rounds less than einsum

    @staticmethod
    def dots_pack(factors: NDArray[Any]) -> NDArray[np.float32]:
        """Prepare the rows of ``factors`` for ``dots_packed``."""
        return factors.T.astype(np.float32)

    @staticmethod
    def dots_packed(codes: NDArray[Any], packed: NDArray[np.float32]) -> NDArray[np.float32]:
        """Return the dot products, with shape (codes, factors)."""
        return codes.astype(np.float32) @ packed


@cache
def kernels() -> Any:
    """Return NumKong, or ``NumPyKernels``."""
    try:
        return import_module("numkong")
    except ImportError:
        return NumPyKernels
