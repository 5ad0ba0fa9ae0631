"""The arguments of an import that say how it relates to the earlier ones of its source."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from memoradb.core.errors import ConfigurationError

from ..files.identity import source_name
from ..hints import Use

_SWITCHES: Final = ("update", "append", "keep_missing", "delete_many", "delete_links")


@dataclass(frozen=True, slots=True)
class Following:
    """``Database.import_csv`` describes them."""

    name: str = ""
    """It is empty for data frames, which are no source."""
    update: bool = False
    append: bool = False
    keep_missing: bool = False
    delete_many: bool = False
    delete_links: bool = False
    retype: tuple[str, ...] = ()

    @staticmethod
    def among(arguments: Mapping[str, Any]) -> Following:
        """Pick these from the arguments of an import method, or raise ``ConfigurationError`` if they do not agree."""
        given: dict[str, Any] = {name: True for name in _SWITCHES if arguments.get(name)}
        if retype := arguments.get("retype"):
            given["retype"] = (retype,) if isinstance(retype, str) else tuple(retype)
        if "update" in given and "append" in given:
            raise ConfigurationError(f"Give either {Use('update', True)} or {Use('append', True)}.")
        if "retype" in given and "keep_missing" in given:
            raise ConfigurationError(
                f"{Use('retype')} needs all rows, or those that are missing would keep the old type.",
                hint=f"Give the whole source with {Use('update', True)}, and without {Use('keep_missing')}.",
            )
        if "update" not in given and (unused := min(given.keys() - {"append"}, default="")):
            raise ConfigurationError(f"{Use(unused)} is for an update.", hint=f"Add {Use('update', True)}.")
        return Following(source_name(arguments), **given)
