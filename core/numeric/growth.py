"""Array growth by doubling. The old array is left intact, so concurrent readers can keep using it."""

from __future__ import annotations

from typing import Any

import numpy as np
from numpy.typing import NDArray

from ..ram.regions import allocate

CAPACITY_MIN = 16


def grown(array: NDArray[Any], length: int, used: int, fill: Any = 0) -> NDArray[Any]:
    """Return ``array`` if it is writable and has ``length`` rows, else a big enough copy of its ``used`` rows.

    >>> grown(np.array([1, 2]), 3, 2, -1).tolist()[:4]
    [1, 2, -1, -1]
    """
    if length <= len(array) and array.flags.writeable:
        return array
    size = max(length, CAPACITY_MIN, 2 * len(array) if length > len(array) else len(array))
    if array.ndim > 1 or fill != 0 or array.dtype.hasobject:
        larger = np.full((size, *array.shape[1:]), fill, array.dtype)
    else:
        larger = allocate(size, array.dtype)  # untouched pages use no memory
    larger[:used] = array[:used]
    return larger
