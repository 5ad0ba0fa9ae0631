"""The hooks that generate the parser's tables and the package's page, build the window, and select the files.

The tables and the window are not under version control. A source distribution omits the tables, since building a wheel
from it generates them. It includes the built window, so that it installs without Node.
"""

from __future__ import annotations

import importlib.util
import os
import re
from pathlib import Path
from types import ModuleType
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface
from hatchling.metadata.plugin.interface import MetadataHookInterface

WITHOUT_WINDOW = "BUILD_WITHOUT_WINDOW"
"""If this variable is set, an editable installation does not build the window, which needs Node and 100 MB from npm."""
_CODE_OR_RELATIVE_LINK = re.compile(
    r"```.*?```|`[^`]*`|(?P<picture>!?)\[(?P<text>[^][]*)\]\((?!\w+:|#)(?P<path>[^)\s]+)\)", re.DOTALL
)
_EMPTY_TABLE = re.compile(r"(?<=\n\n)(\|[-| ]*\n)+\n")


class MetadataHook(MetadataHookInterface):
    """Makes the package's page from README, whose relative links would be dead in a registry."""

    PLUGIN_NAME = "custom"

    def update(self, metadata: dict[str, Any]) -> None:
        """Point the links at this version's tag on GitHub. Without a ``Repository`` URL, keep only their text."""
        repository = metadata.get("urls", {}).get("Repository", "").rstrip("/").removesuffix(".git")
        version = _load(Path(self.root, "core", "version.py")).__version__

        def rewrite(link: re.Match[str]) -> str:
            if link["path"] is None:
                return link[0]
            if not repository:
                return "" if link["picture"] else link["text"]
            view = "raw" if link["picture"] else "blob"
            return f"{link['picture']}[{link['text']}]({repository}/{view}/v{version}/{link['path']})"

        page = _CODE_OR_RELATIVE_LINK.sub(rewrite, Path(self.root, "README.md").read_text("utf-8"))
        metadata["readme"] = {"content-type": "text/markdown", "text": _EMPTY_TABLE.sub("", page)}


class BuildHook(BuildHookInterface):
    """Writes ``server/webui`` and ``grammar/tables/memql-<hash>.txt``."""

    PLUGIN_NAME = "custom"

    def dependencies(self) -> list[str]:
        """Ask for Node from PyPI if the window must be built and the machine has none."""
        window = _load(Path(self.root, "ui", "build.py"))
        return [] if window.is_built() or os.environ.get(WITHOUT_WINDOW) or window.has_node() else [window.NODE_PACKAGE]

    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        """Called before the files of a target are collected."""
        if not (version == "editable" and os.environ.get(WITHOUT_WINDOW)):
            _load(Path(self.root, "ui", "build.py")).build()
        if self.target_name == "wheel":
            self._write_tables()
        if version != "editable":
            build_data["force_include"].update(self._package_files())

    def _package_files(self) -> dict[str, str]:
        """Return the place in the archive of each file of the package that git does not ignore, or that is generated.

        The links in ``src/memoradb`` are not followed: a source distribution has none, nor have most Windows clones.
        """
        is_wheel = self.target_name == "wheel"
        folders = self.config["folders"]
        places = {}
        for name in folders:
            places[str(Path(self.root, name))] = f"memoradb/{name}" if is_wheel else name
        for path in sorted(Path(self.root, "src", "memoradb").iterdir()):
            if path.name not in folders and not self.build_config.path_is_excluded(f"src/memoradb/{path.name}"):
                places[str(path)] = f"memoradb/{path.name}" if is_wheel else f"src/memoradb/{path.name}"
        files = self.build_config.builder.recurse_explicit_files(places)
        return {file.path: file.distribution_path for file in files}

    def _write_tables(self) -> None:
        root = Path(self.root)
        tables = _load(root / "memql" / "syntax" / "tables.py")
        grammar = (root / "grammar" / "memql.lark").read_text("utf-8")
        directory = root / "grammar" / "tables"
        directory.mkdir(exist_ok=True)
        current = directory / tables.file_name(grammar)
        for other in directory.glob("memql-*"):
            if other != current:
                other.unlink()
        if not current.is_file():
            current.write_text(tables.build(grammar), "utf-8")


def _load(path: Path) -> ModuleType:
    """Import a module by its path, since the package is not installed yet."""
    spec = importlib.util.spec_from_file_location(f"memoradb_{path.stem}", path)
    assert spec is not None and spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module
