"""Extract the text of PDF, Word and HTML files, with the libraries of the extra ``documents``."""

from __future__ import annotations

import io
import logging
import re
import warnings
import zipfile
from collections.abc import Iterator
from typing import Any, Final
from unicodedata import normalize

PDF_BYTES_MAX: Final = 256 << 20
MARKUP_BYTES_MAX: Final = 8 << 20
"""Size of an HTML file, of the unpacked XML of a Word file, or of a PDF page's commands."""
TAGS_MAX: Final = 400_000
"""Tags of an HTML or Word file. The parsers need about 1 KB for each."""

_NOT_TEXT: Final = "head, script, style, noscript, template, svg, nav, footer, button, select, iframe, img, [hidden]"
_ENTRY: Final = re.compile(r"[•●▪◦\uf0b7]|(?:[-*]|\d{1,2}[.)]) ")


class Unreadable(Exception):
    """A file cannot be imported. The message names the kind of file, for the report."""


def pdf_pages(content: bytes) -> list[list[str] | None]:
    """Return the paragraphs of each page, or None for a page that has pictures or symbols in place of text."""
    import pypdf
    from pypdf.errors import LimitReachedError

    logging.getLogger("pypdf").setLevel(logging.CRITICAL)  # it logs each flaw that it works around
    limits: Any = {
        f"{kind}_maximum_output_length": MARKUP_BYTES_MAX
        for kind in ("zlib", "lzw", "run_length", "array_based_stream")
    }
    try:
        with pypdf.apply_configuration(**limits):
            reader = pypdf.PdfReader(io.BytesIO(content))
            if reader.is_encrypted and not reader.decrypt(""):
                raise Unreadable("PDF files that are locked; save a copy without the password")
            return [_page(reader, page) for page in reader.pages]
    except LimitReachedError:
        raise Unreadable(
            f"PDF files with a page that unpacks to over {MARKUP_BYTES_MAX >> 20} MB, or nests too deeply"
        ) from None


def _page(reader: Any, page: Any) -> list[str] | None:
    commands = page.get_contents()
    is_blank = commands is None or not commands.get_data().strip()
    text = re.sub("[\ufb00-\ufb06]", lambda ligature: normalize("NFKC", ligature[0]), page.extract_text())
    reader.resolved_objects.clear()  # it would keep every page's unpacked streams
    legible = re.sub(r"[\0-\x08\x0e-\x1f\x7f\ufffd]", "", text)
    if re.search(r"\w", legible) and len(legible) > 0.8 * len(text):
        return list(_paragraphs(legible))
    return [] if is_blank else None


def _paragraphs(text: str) -> Iterator[str]:
    """Join the lines of a page. A paragraph ends before a bullet, or with a sentence that leaves its line short."""
    lines = [line for one in text.splitlines() if (line := " ".join(one.split()))]
    width, kept = sorted(map(len, lines))[len(lines) * 4 // 5], list[str]()
    for line, following in zip(lines, [*lines[1:], ""], strict=True):
        is_short = len(line) < 0.85 * width
        is_broken = re.search(r"[^\W\d]-$", line) and following[:1].islower()
        kept.append(line[:-1] if is_broken else line + ("\n" if is_short else " "))
        if not following or _ENTRY.match(following) or (is_short and line[-1] in ".!?。"):
            yield "".join(kept).strip()
            kept.clear()


def word_text(content: bytes) -> str:
    """Convert a Word file to Markdown, without its comments and deleted text."""
    import mammoth

    if content.startswith(b"\xd0\xcf\x11\xe0"):
        raise Unreadable("Word files that are locked or in the old format; save a copy as .docx without a password")
    checked, left, tags = io.BytesIO(), MARKUP_BYTES_MAX, 0
    with zipfile.ZipFile(io.BytesIO(content)) as archive, zipfile.ZipFile(checked, "w") as copy:
        for name in dict.fromkeys(archive.namelist()):
            if name.endswith((".xml", ".rels")):  # the sizes that an archive states may be false
                part = archive.open(name).read(left + 1)
                if (left := left - len(part)) < 0:
                    raise Unreadable(f"Word files whose text unpacks to over {MARKUP_BYTES_MAX >> 20} MB; split them")
                copy.writestr(name, part)
                tags += part.count(b"<")
    _check_tags(tags)
    html = mammoth.convert_to_html(checked, convert_image=lambda _: [], include_embedded_style_map=False).value
    return html_text(html)[1]


def _check_tags(count: int) -> None:
    if count > TAGS_MAX:
        raise Unreadable(f"Word and HTML files with over {TAGS_MAX:,} tags; split them")


def html_text(content: bytes | str, encoding: str | None = None) -> tuple[str, str, str | None]:
    """Return a page's title, its main part as Markdown, and its address if it tells one."""
    from bs4 import BeautifulSoup
    from markdownify import MarkdownConverter

    _check_tags(content.count(b"<") if isinstance(content, bytes) else 0)
    with warnings.catch_warnings(action="ignore"):  # of pages that look like XML or like a file's name
        page: Any = BeautifulSoup(content, "lxml", from_encoding=encoding)
    if page.select_one(".page_body .history .message"):
        raise Unreadable("Telegram chats in HTML; export them as JSON")
    title, link = page.title.get_text(" ", strip=True) if page.title else "", page.select_one("link[rel=canonical]")
    for element in page.select(f"{_NOT_TEXT}, [role=navigation], .headerlink, a[href^='#footnote-ref']"):
        element.extract()
    articles = page.select("article")
    main = page.select_one("main, [role=main]") or (articles[0] if len(articles) == 1 else page)
    options: Any = {"escape_asterisks": False, "escape_underscores": False, "table_infer_header": True}
    converter = MarkdownConverter(heading_style="atx", bullets="-", strip=["a"], **options)
    return " ".join(title.split()), converter.convert_soup(main), link.get("href") if link else None
