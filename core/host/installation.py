"""Work out the command that adds an extra to an installation of MemoraDB.

No command asks a registry for MemoraDB itself, since somebody else may own that name there. It names either the source
of this installation or the libraries of the extra.
"""

from __future__ import annotations

import json
import re
import shlex
import sys
import tomllib
from dataclasses import dataclass
from importlib.metadata import Distribution, distributions
from importlib.util import find_spec
from pathlib import Path


@dataclass(frozen=True)
class Installation:
    """A Python environment, and what the installer recorded there about MemoraDB."""

    prefix: Path
    python: str
    package: Distribution | None
    has_pip: bool
    is_windows: bool

    @staticmethod
    def current() -> Installation:
        """Describe the environment of this process."""
        package = next(iter(distributions(name="memoradb")), None)
        has_pip = find_spec("pip") is not None
        return Installation(Path(sys.prefix), sys.executable, package, has_pip, sys.platform == "win32")

    def command_for(self, extra: str) -> str:
        """Return the command line that adds ``extra`` and keeps what is installed."""
        words = self._reinstall_tool(extra) or [*self._installer(), *self._requirements(extra)]
        if not self.is_windows:
            return shlex.join(words)
        line = " ".join(word if re.fullmatch(r"[\w.:\\/-]+", word) else f'"{word}"' for word in words)
        return f"& {line}" if line.startswith('"') else line  # PowerShell would take the quoted program for a string

    def _installer(self) -> list[str]:
        if (self.prefix / "pipx_metadata.json").is_file():
            return ["pipx", "inject", self.prefix.name]
        if self.has_pip:
            return [self.python, "-m", "pip", "install"]
        if self._recorded("INSTALLER").strip() == "uv":
            return ["uv", "pip", "install", "--python", self.python]
        return ["pip", "--python", self.python, "install"]

    def _requirements(self, extra: str) -> list[str]:
        declared = self.package.requires if self.package else None
        found: list[str] = []
        for line in declared or ():
            requirement, _, marker = line.partition(";")
            if re.fullmatch(rf"\s*extra == ['\"]{extra}['\"]", marker):
                found.append(requirement.strip())
        # Without a record of the extra, this is a checkout that was never installed, or has changed since.
        return found or ["--editable", f"{Path(__file__).resolve().parents[2]}[{extra}]"]

    def _reinstall_tool(self, extra: str) -> list[str] | None:
        """Return the ``uv tool install`` that made this environment, with one more extra, if it can be repeated.

        Libraries that are added to a tool in any other way are removed at its next upgrade.
        """
        try:
            tool = tomllib.loads((self.prefix / "uv-receipt.toml").read_text("utf-8"))["tool"]
            origin = json.loads(self._recorded("direct_url.json"))  # PEP 610
            address = origin["url"]
            (requested,) = tool["requirements"]  # the command would remove what was installed with --with
        except OSError, ValueError, KeyError:
            return None
        source = requested.get("directory") or requested.get("editable") or requested.get("path")
        if requested.get("name") != "memoradb" or (source and not Path(source).exists()):
            return None
        if repository := origin.get("vcs_info"):
            address = f"git+{address}"
            if revision := repository.get("requested_revision"):
                address += f"@{revision}"
        if folder := origin.get("subdirectory"):
            address += f"#subdirectory={folder}"
        words = ["uv", "tool", "install"]
        if "python" in tool:
            words += ["--python", tool["python"]]
        if "editable" in requested:
            words.append("--editable")
        extras = ",".join(sorted({*requested.get("extras", ()), extra}))
        return [*words, f"memoradb[{extras}] @ {address}"]

    def _recorded(self, name: str) -> str:
        """Return a file of the package's metadata, or an empty text."""
        if self.package is None:
            return ""
        return self.package.read_text(name) or ""
