"""Build the manual into ``build/site``, a site that needs neither a server nor a network.

The navigation is the outline of ``docs/index.md``, so the pages read the same in a repository's browser. Only the pages
in the navigation are searched. The others, such as the design pages and the lists of names, are reached by links.
"""

from __future__ import annotations

import html
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any, Final

ROOT: Final = Path(__file__).parents[1]
_GENERATED: Final = "<!-- Made from the code"
_LINK: Final = re.compile(r"\[([^]\[]+)\]\(([^)#\s]+)[^)\s]*\)")
_NOT_SEARCHED: Final = "---\nsearch:\n  exclude: true\n---\n\n"
_PALETTE: Final = (("light", "default"), ("dark", "slate"))
_CONFIG: Final[dict[str, Any]] = {
    "site_name": "MemoraDB",
    "docs_dir": "source",
    "use_directory_urls": False,
    "plugins": ["search"],  # it cuts the pages into sections, and ui/manual searches them
    "extra": {"generator": False},
    "extra_javascript": ["search.js"],
    "theme": {
        "custom_dir": "theme",
        "font": False,
        "features": ["navigation.tabs", "navigation.sections", "navigation.footer", "content.code.copy"],
        "palette": [{"media": f"(prefers-color-scheme: {name})", "scheme": scheme} for name, scheme in _PALETTE],
    },
    "markdown_extensions": [
        "tables",
        "pymdownx.superfences",
        "pymdownx.highlight",
        {"toc": {"permalink": True}},
    ],
}


def outline(page: Path) -> list[Any]:
    """Return a page's headings as sections, with the pages that their lists and tables link to."""
    levels: list[list[Any]] = [[]]
    for line in page.read_text("utf-8").splitlines():
        if heading := re.match(r"(##+) (.+)", line):
            del levels[len(heading[1]) - 1 :]
            levels[-1].append({heading[2]: (section := [])})
            levels.append(section)
        elif len(levels) > 1 and line.startswith(("- ", "| ", "  ")):
            for title, target in _LINK.findall(line):
                path = (page.parent / target).resolve()
                levels[-1].append({title[0].upper() + title[1:] if " " in title else title: _name(path)})
    return levels[0]


def _name(path: Path) -> str:
    return path.relative_to(ROOT).as_posix()


def navigation() -> list[Any]:
    """Return the manual's outline, with that of MemQL's reference as a section after the database."""
    start, memory, database, *others = outline(ROOT / "docs/index.md")
    start["Start"].insert(0, {"MemoraDB": "README.md"})
    memql = ROOT / "docs/memql/index.md"
    language = [{"Overview": _name(memql)}, {"The people graph": "docs/memql/people.md"}, *outline(memql)]
    return [start, memory, database, {"MemQL": language}, *others]


def pages_in(entry: Any) -> list[str]:
    """Return the pages of the navigation, or of a part of it."""
    if isinstance(entry, str):
        return [entry]
    parts = entry.values() if isinstance(entry, dict) else entry
    return [page for part in parts for page in pages_in(part)]


def gather(source: Path) -> None:
    """Copy the pages and the files that they link to, as they lie in the repository."""
    waiting, seen = [ROOT / "README.md"], set[Path]()
    searched = pages_in(navigation())
    for file in waiting:
        if file in seen:
            continue
        seen.add(file)
        (copy := source / _name(file)).parent.mkdir(parents=True, exist_ok=True)
        if file.suffix != ".md":
            shutil.copy(file, copy)
            continue
        text = file.read_text("utf-8")
        shown = re.sub(r"(?m)^```memql.*", "```cypher", text)  # Pygments knows no MemQL
        copy.write_text(shown if _name(file) in searched else _NOT_SEARCHED + shown, "utf-8")
        linked = ((file.parent / target).resolve() for _, target in _LINK.findall(text) if ":" not in target)
        waiting += filter(Path.is_file, linked)


def write_sections(folder: Path) -> None:
    """Write the text of the searched sections as a script, in the form that ``ui/manual/ranking.ts`` reads."""
    sections, pages = [], dict[str, tuple[str, bool]]()
    for item in json.loads((folder / "site/search.json").read_text("utf-8"))["items"]:
        file, title = item["location"].partition("#")[0], _plain(item["title"])
        if file not in pages:
            source = (folder / "source" / file).with_suffix(".md")
            pages[file] = title, source.is_file() and source.read_text("utf-8").startswith(_GENERATED)
        page, is_reference = pages[file]
        section = {"address": item["location"], "page": page, "title": title, "text": _plain(item["text"])}
        sections.append(section | {"isReference": is_reference})
    (folder / "site/sections.js").write_text(f"var sections = {json.dumps(sections)};", "utf-8")


def _plain(markup: str) -> str:
    return html.unescape(re.sub(r"<[^>]*>", "", markup))


def build(folder: Path) -> Path:
    """Build the site in a folder, and return its first page. A broken link fails the build."""
    sys.path.insert(0, str(ROOT))
    from ui.build import UI, install, npm

    install()
    shutil.rmtree(folder / "source", ignore_errors=True)
    gather(folder / "source")
    npm("run", "--silent", "manual", "--", "--outDir", str(folder / "source"))
    (folder / "theme/partials").mkdir(parents=True, exist_ok=True)
    shutil.copy(UI / "manual/search.html", folder / "theme/partials")
    (folder / "mkdocs.yml").write_text(json.dumps(_CONFIG | {"nav": navigation()}), "utf-8")
    subprocess.run([sys.executable, "-m", "zensical", "build", "--strict", "--clean"], cwd=folder, check=True)
    write_sections(folder)
    return folder / "site" / "index.html"


if __name__ == "__main__":
    print("Open", os.path.relpath(build(ROOT / "build")))
