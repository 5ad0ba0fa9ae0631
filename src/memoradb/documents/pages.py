"""Extract the text of PDF, Word and HTML files, with the libraries of the extra ``documents``."""

from __future__ import annotations

import io
import logging
import re
import warnings
import zipfile
from collections import defaultdict
from collections.abc import Iterator
from copy import copy
from typing import Any, Final, NamedTuple
from unicodedata import normalize

from memoradb.core.errors import ArgumentError
from memoradb.core.text.text_files import check_encoding

from . import word_parts
from .main_text import remove_surroundings

PDF_BYTES_MAX: Final = 256 << 20
MARKUP_BYTES_MAX: Final = 8 << 20
"""Size of an HTML file, of the unpacked XML of a Word file, or of a PDF page's commands."""
TAGS_MAX: Final = 400_000
"""Tags of an HTML or Word file. The parsers need about 1 KB for each."""

_NOT_TEXT: Final = "head, script, style, noscript, template, svg, nav, footer, button, select, iframe, img, [hidden]"
_CONTROLS: Final = "input[role=button], label[aria-hidden=true], .mw-editsection"
"""The switches of menus, and MediaWiki's link to edit a section, which stands in its heading."""
_OF_SITE: Final = "nav, [role=navigation], link[rel=canonical], meta[property^='og:']"
_OF_NOTES_APP: Final = (
    "meta[name=exporter-version][content^=Evernote], body > div.exported-note, body > article.page > div.page-body,"
    " body > div.note > div.heading"
)
"""Marks the exports of Evernote, Joplin, Notion and Google Keep."""
_SHIFTED: Final = "sup, sub, span[style*='vertical-align:super'], span[style*='vertical-align: super']"
_RAISED: Final = str.maketrans("0123456789+-\u2212", "⁰¹²³⁴⁵⁶⁷⁸⁹⁺⁻⁻")
_LOWERED: Final = str.maketrans("0123456789", "₀₁₂₃₄₅₆₇₈₉")
_NO_POWER: Final = re.compile(r"st|nd|rd|th|er?|re|ème|[oºª]|TM|\[.*\]|\W*")
"""Endings of ordinals, signs and references."""
_BOXES: Final = (
    "input[type=checkbox i], input[type=radio i], [role=checkbox], li[data-checked], .checkbox-on, .checkbox-off,"
    " en-todo, li[style*='--en-checked']"
)
_TICKED: Final = (
    "input[checked], [aria-checked=true], [data-checked=true], .checkbox-on, en-todo[checked=true],"
    " [style*='--en-checked:true']"
)
_ENTRY: Final = re.compile(r"[•●▪◦\uf0b7]|(?:[-*]|\d{1,2}[.)]) ")
_SECTION: Final = re.compile(r"(?:\d{1,2}|[A-Z])(?:\.\d{1,2})+\.? ")
_EDGE: Final = 2
"""Lines at the top and at the bottom of a page that may be a running header or footer."""


class Page(NamedTuple):
    """A web page or a Word file."""

    title: str
    text: str
    """Its main part as Markdown."""
    former_texts: list[str]
    """The same as earlier releases read it, oldest first: without powers and ticks, and then with them."""
    url: str | None
    left_out: list[str]
    """The kinds of content that were not read, for the report."""
    is_from_notes_app: bool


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
            pages = [_lines(reader, page) for page in reader.pages]
            return [lines and list(_paragraphs(lines)) for lines in without_running_lines(pages)]
    except LimitReachedError:
        raise Unreadable(
            f"PDF files with a page that unpacks to over {MARKUP_BYTES_MAX >> 20} MB, or nests too deeply"
        ) from None


def _lines(reader: Any, page: Any) -> list[str] | None:
    commands = page.get_contents()
    is_blank = commands is None or not commands.get_data().strip()
    text = re.sub("[\ufb00-\ufb06]", lambda ligature: normalize("NFKC", ligature[0]), page.extract_text())
    reader.resolved_objects.clear()  # it would keep every page's unpacked streams
    legible = re.sub(r"[\0-\x08\x0e-\x1f\x7f\ufffd]", "", text)
    if re.search(r"\w", legible) and len(legible) > 0.8 * len(text):
        return [line for one in legible.splitlines() if (line := " ".join(one.split()))]
    return [] if is_blank else None


def without_running_lines(pages: list[list[str] | None]) -> Iterator[list[str] | None]:
    """Remove page numbers, and lines that recur at the edges of nearby pages. The first of these stays, as a title.

    >>> list(without_running_lines([["Guide", "Oil it.", "Total 5", "-1-"], ["Guide", "Dry it.", "Total 9", "-2-"]]))
    [['Guide', 'Oil it.', 'Total 5'], ['Dry it.', 'Total 9']]
    """
    seen = defaultdict[tuple[str, int | None], set[int]](set)
    for number, lines in enumerate(pages, 1):
        for line in (*lines[:_EDGE], *lines[-_EDGE:]) if lines else ():
            for form in _forms(line, number):
                seen[form].add(number)
    enough, first = 3 if len(pages) > 3 else 2, {form: min(numbers) for form, numbers in seen.items()}

    def is_running(line: str, number: int) -> bool:
        near = {*range(number - 4, number + 5)}
        recurring = (form for form in _forms(line, number) if len(seen[form] & near) >= enough)
        return line == str(number) or any(form[1] is not None or first[form] < number for form in recurring)

    for number, lines in enumerate(pages, 1):
        kept = list(lines or ())
        for edge in (0, -1) * _EDGE:
            if len(kept) > 1 and is_running(kept[edge], number):
                del kept[edge]
        yield lines and kept


def _forms(line: str, page: int) -> Iterator[tuple[str, int | None]]:
    """Yield a line as it is, and without each number together with that number's distance from the page's."""
    yield line, None
    for found in re.finditer(r"(?<![\d.,])\d{1,4}(?![\d,]|\.\d)", line[:200]):
        if abs(int(found[0]) - page) <= 50 or found[0] == line:  # others count something else, such as invoices
            yield f"{line[: found.start()]}#{line[found.end() :]}", int(found[0]) - page


def _paragraphs(lines: list[str]) -> Iterator[str]:
    """Join lines. A paragraph ends before a bullet or heading, or with a sentence that leaves its line short."""
    width, kept = sorted(map(len, lines))[len(lines) * 4 // 5], list[str]()

    def is_heading(line: str) -> bool:
        return len(line) < 0.7 * width and (line[0].isupper() or line[0].isdigit()) and line[-1] not in ".!?。,;:"

    for line, following in zip(lines, [*lines[1:], ""], strict=True):
        is_short = len(line) < 0.85 * width
        is_broken = re.search(r"[^\W\d]-$", line) and following[:1].islower()
        kept.append(line[:-1] if is_broken else line + ("\n" if is_short else " "))
        is_end = line[-1] in ".!?。" and not _SECTION.match(line) and (is_short or is_heading(following or "."))
        is_section = _SECTION.match(following) and len(following) < max(0.7 * width, 50) and following[-1] not in ".,;:"
        if not following or _ENTRY.match(following) or is_end or (is_section and not all(map(is_heading, kept))):
            yield "".join(kept).strip()
            kept.clear()


def word_text(content: bytes) -> Page:
    """Convert a Word file to Markdown, without its comments and deleted text."""
    if content.startswith(b"\xd0\xcf\x11\xe0"):
        raise Unreadable("Word files that are locked or in the old format; save a copy as .docx without a password")
    parts, left = dict[str, bytes](), MARKUP_BYTES_MAX
    with zipfile.ZipFile(io.BytesIO(content)) as archive:
        for name in dict.fromkeys(archive.namelist()):
            if name.endswith((".xml", ".rels")):  # the sizes that an archive states may be false
                part = archive.open(name).read(left + 1)
                if (left := left - len(part)) < 0:
                    raise Unreadable(f"Word files whose text unpacks to over {MARKUP_BYTES_MAX >> 20} MB; split them")
                parts[name] = part
    _check_tags(sum(part.count(b"<") for part in parts.values()))
    page = former = _word_page(parts)
    simplified = {name: word_parts.simplified(name, part) for name, part in parts.items()}
    if simplified != parts:
        page = _word_page(simplified)
    return page._replace(former_texts=former.former_texts, left_out=word_parts.left_out(parts))


def _word_page(parts: dict[str, bytes]) -> Page:
    import mammoth

    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w") as archive:
        for name, part in parts.items():
            archive.writestr(name, part)
    html = mammoth.convert_to_html(packed, convert_image=lambda _: [], include_embedded_style_map=False).value
    return html_text(html, has_surroundings=False)


def _check_tags(count: int) -> None:
    if count > TAGS_MAX:
        raise Unreadable(f"Word and HTML files with over {TAGS_MAX:,} tags; split them")


def declared_encoding(content: bytes) -> str | None:
    """Return the encoding that a web page declares, unless that is unknown, ASCII or Unicode."""
    from bs4.dammit import EncodingDetector

    declared = EncodingDetector.find_declared_encoding(content, is_html=True)
    if not declared or declared.startswith(("utf", "us-ascii", "ascii")):
        return None
    try:
        check_encoding(declared)
    except ArgumentError:
        return None
    return declared


def web_page_text(markup: str) -> Page:
    """Convert a web page, unless it has too many tags."""
    _check_tags(markup.count("<"))
    return html_text(markup)


def html_text(content: str, has_surroundings: bool = True) -> Page:
    """Convert HTML."""
    page = _parsed(content)
    if page.select_one(".page_body .history .message"):
        raise Unreadable("Telegram chats in HTML; export them as JSON")
    title, link = page.title.get_text(" ", strip=True) if page.title else "", page.select_one("link[rel=canonical]")
    is_of_site = page.select_one(_OF_SITE) is not None
    is_from_app = not is_of_site and _is_own_note(page)
    for element in page.select(f"{_NOT_TEXT}, [role=navigation], .headerlink, a[href^='#footnote-ref']"):
        element.extract()
    articles = page.select("article")
    main = page.select_one("main, [role=main]") or (articles[0] if len(articles) == 1 else page)
    former_texts = _texts(main)
    controls = [element.extract() for element in main.select(_CONTROLS)]
    has_menus = has_surroundings and remove_surroundings(page, main, is_of_site)
    text = _texts(main)[-1] if controls or has_menus else former_texts[-1]
    left_out = ["menus and lists of links around the main text of web pages"] if has_menus else []
    return Page(" ".join(title.split()), text, former_texts, link.get("href") if link else None, left_out, is_from_app)


def _is_own_note(page: Any) -> bool:
    """Return whether a notes app has exported a page, and has not clipped it from the web."""
    if not page.select_one(_OF_NOTES_APP) or page.select_one("tr.property-row-url a[href^=http]"):  # as Notion clips
        return False
    fields = {meta["name"]: meta["content"] for meta in page.select("meta[name][content]")}
    return not is_clipped(fields.get("source", ""), fields.get("source-url", ""))


def is_clipped(source: str, source_url: str) -> bool:
    """Return whether the attributes of an Evernote note say that it is a web page, or a mail that was sent in."""
    return source.startswith(("web.clip", "mail.")) or source_url.startswith("http")


def _texts(element: Any) -> list[str]:
    """Return an element's Markdown as it stands and, if it has powers or ticks, with those spelled out."""
    texts = [_markdown(element, strip=["a"])]
    if element.select_one(f"{_SHIFTED}, {_BOXES}"):
        element = copy(element)
        _spell_out(element)
        texts.append(_markdown(element, strip=["a"]))
    return texts


def markdown_of(markup: str) -> str:
    """Convert the HTML of a note or message. Unlike on a web page, all of it counts, and links keep their targets."""
    if len(markup) > MARKUP_BYTES_MAX:
        raise Unreadable(f"notes and messages of over {MARKUP_BYTES_MAX >> 20} MB")
    _check_tags(markup.count("<"))
    page = _parsed(re.sub(r"<(en-\w+)([^<>]*)/>|<[?!](?:xml|DOCTYPE)[^<>]*>", _closed, markup))
    for element in page.select("script, style, svg, img, en-crypt, [style*='--en-task-group']"):
        element.extract()
    _spell_out(page)
    for link in page.select("a:not([href^=http])"):
        link.unwrap()
    for block in page.select("div[style*='-en-codeblock']"):
        block.name, block.string = "pre", "\n".join(line.get_text() for line in block.children)
    for nested in page.select(":is(ul, ol) > :is(ul, ol)"):  # editors put a list beside the entry that it belongs to
        if entry := nested.find_previous_sibling("li"):
            entry.append(nested)
    try:
        return _markdown(page)
    except RecursionError:
        raise Unreadable("notes and messages whose HTML nests too deeply") from None


def _closed(found: re.Match[str]) -> str:
    """Close an empty element of Evernote's XML as HTML needs it, and drop a declaration."""
    return f"<{found[1]}{found[2]}></{found[1]}>" if found[1] else ""


def _parsed(content: str) -> Any:
    from bs4 import BeautifulSoup

    with warnings.catch_warnings(action="ignore"):  # of pages that look like XML or like a file's name
        return BeautifulSoup(content, "lxml")


def _markdown(element: Any, **options: Any) -> str:
    from markdownify import MarkdownConverter

    options |= {"escape_asterisks": False, "escape_underscores": False, "table_infer_header": True}
    return MarkdownConverter(heading_style="atx", bullets="-", **options).convert_soup(element)


def _spell_out(page: Any) -> None:
    """Write powers and ticks as text, since Markdown has no elements for them."""
    for element in page.select(_SHIFTED):
        text = element.get_text().strip()
        if element.name == "sub":
            if str(element.previous_sibling)[-1:].isdigit():  # H2O is clear, and found as it is
                element.string = element.get_text().translate(_LOWERED)
        elif re.fullmatch("[-+\u22120-9]+", text):
            element.string = element.get_text().translate(_RAISED)
        elif not _NO_POWER.fullmatch(text):
            element.insert(0, "^" if text.isalnum() else "^(")
            element.append("" if text.isalnum() else ")")
    for box in page.select(_BOXES):
        if box.select_one(":scope > input[type=checkbox], :scope > label > input[type=checkbox]"):
            continue
        tick = "[x]" if box.css.match(_TICKED) else "[ ]"
        around = box if box.name == "li" else box.find_parent(["li", "td", "p", "div", "label"])
        label = box.find_next(string=re.compile(r"\S"))
        if label and any(parent is around for parent in label.parents):
            label.replace_with(f"{tick} {label.lstrip()}")  # the label may be a block of its own
        elif around is None or around.name == "td" or around.get_text().strip():
            box.insert_after(f"{tick} ")
