"""Find the parameters that are used as labels or types, as in ``(n:$($label))``, without parsing.

Such a statement gets one plan for each set of names, so it uses indexes as if the names were written out.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final, TypeAlias

from memoradb.core.values import Value

LabelParameters: TypeAlias = Mapping[str, tuple[str, ...]]
"""The names that each parameter holds; empty if its value has to be checked at run time."""

_NAMES_MAX: Final = 64
"""Maximum names of one parameter that become part of a plan."""


def label_parameters(text: str, given: Mapping[str, Value]) -> LabelParameters:
    """Return the names in each parameter of ``given`` that is a whole dynamic label of ``text``."""
    found: dict[str, tuple[str, ...]] = {}
    if text.count("$") > 1:
        for parameter in dict.fromkeys(re.findall(r"\$(?i:any|all)?\(\s*+\$(\w++)\s*+\)", text)):
            value = given.get(parameter)
            names: list[Value] = value if type(value) is list else [value]
            plain = len(names) <= _NAMES_MAX and all(type(name) is str and name for name in names)
            found[parameter] = tuple(dict.fromkeys(names)) if plain else ()
    return found
