"""Treat a workbook as a folder of CSV files, so that ``shop.xlsx/Orders`` names a sheet. Nothing is written to disk."""

from __future__ import annotations

import csv
import io
import os
import re
import zipfile
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import date, datetime, time
from functools import lru_cache
from typing import Any, Final
from xml.etree import ElementTree

from memoradb.core.cancellation import check_cancelled
from memoradb.core.errors import ArgumentError

ENDINGS: Final = (".xlsx", ".xlsm", ".xlsb", ".xls", ".ods")
CELLS_MAX: Final = 50_000_000
"""Rows times columns of an xlsx sheet. The reader allocates the empty cells too."""

_TITLE_ROWS_MAX: Final = 20
_CELL: Final = rb'<c r="([A-Z]+)(\d+)"[^>]*'
_UNREADABLE: Final = {
    _CELL + rb' t="e"': "errors such as #N/A are read as missing values: {}",
    _CELL + rb'(?<!t="str")><f\b[^>]*(?:/>|>[^<]*</f>)(?:<v ?/>|<v></v>)?</c>': (
        "formulas without a saved result are read as missing values: {}; a spreadsheet program saves the results"
    ),
}
Rows = list[list[Any]]
Merged = list[tuple[tuple[int, int], tuple[int, int]]]


@dataclass(frozen=True, slots=True)
class Sheet:
    """A sheet as CSV. ``header`` counts the rows above the header."""

    text: bytes
    header: int
    is_hidden: bool
    notes: list[str]


def split_workbook(path: str) -> tuple[str, str] | None:
    """Return the workbook that a path leads into, and the sheet's name, which may be empty."""
    for book, name in ((path, ""), os.path.split(path)):
        if book.lower().endswith(ENDINGS) and os.path.isfile(book):
            return book, name
    return None


def sheet_paths(book: str) -> list[str]:
    """Return the paths of the visible sheets that are not empty, or raise ``ArgumentError`` if there are none."""
    names = [name for name, sheet in _sheets(book).items() if sheet.text and not sheet.is_hidden]
    if not names:
        raise ArgumentError(f"{book} has only empty or hidden sheets.", hint=f"Name a hidden one as {book}/SHEET.")
    return [os.path.join(book, name) for name in names]


def skipped_sheets(book: str) -> Iterator[str]:
    """Yield a note for each sheet that ``sheet_paths`` leaves out."""
    for name, sheet in _sheets(book).items():
        if not sheet.text:
            yield f"{book}: the sheet `{name}` is empty"
        elif sheet.is_hidden:
            yield f"{book}: the sheet `{name}` is hidden, and is read only if you name it as {book}/{name}"


def sheet_at(path: str) -> Sheet | None:
    """Return the sheet at a path, or None if the path does not lead into a workbook."""
    if (found := split_workbook(path)) is None:
        return None
    sheets = _sheets(found[0])
    if found[1] not in sheets:
        raise ArgumentError(f"{found[0]} has no sheet `{found[1]}`; it has {', '.join(sheets)}.")
    return sheets[found[1]]


def _sheets(book: str) -> dict[str, Sheet]:
    status = os.stat(book)
    return converted(os.path.abspath(book), status.st_mtime_ns, status.st_size)


@lru_cache(maxsize=8)
def converted(book: str, *_version: int) -> dict[str, Sheet]:
    """Convert all sheets. An import reads each several times, and clears this cache when it ends."""
    import python_calamine as calamine

    sheets: dict[str, Sheet] = {}
    try:
        unreadable = dict(_unreadable_cells(book))
        with open(book, "rb") as file, calamine.load_workbook(file) as workbook:
            for about in workbook.sheets_metadata:
                check_cancelled()
                if about.typ == calamine.SheetTypeEnum.WorkSheet:
                    sheet = workbook.get_sheet_by_name(about.name)
                    merged = sheet.merged_cell_ranges
                    notes = unreadable.get(about.name, ["any cells with errors are read as missing values"])
                    if merged is None:
                        notes.append("any merged cells have their value in the first cell only")
                    text, header = _as_csv(sheet.to_python(skip_empty_area=False), merged or [], notes)
                    sheets[about.name] = Sheet(text, header, about.visible != calamine.SheetVisibleEnum.Visible, notes)
    except (calamine.CalamineError, OSError, zipfile.BadZipFile, ElementTree.ParseError, KeyError) as error:
        raise ArgumentError(
            f"{book} cannot be read as a workbook: {error}.",
            hint="If it has a password, or is CSV or HTML under this name, open it and save it again as plain xlsx.",
        ) from None
    return sheets


def _unreadable_cells(book: str) -> Iterator[tuple[str, list[str]]]:
    """Yield each xlsx sheet's name and notes on the cells that calamine reports as empty although they are not."""
    if not zipfile.is_zipfile(book):
        return
    with zipfile.ZipFile(book) as archive:
        if "xl/workbook.xml" not in archive.namelist():
            return
        links = ElementTree.fromstring(archive.read("xl/_rels/workbook.xml.rels"))
        files = {link.get("Id"): link.get("Target", "").removeprefix("/").removeprefix("xl/") for link in links}
        for sheet in ElementTree.fromstring(archive.read("xl/workbook.xml")).iterfind(".//{*}sheet"):
            link = next((value for key, value in sheet.items() if key.endswith("}id")), None)
            name, xml = sheet.get("name", ""), archive.read(f"xl/{files[link]}")
            width, height = b"A", b"0"
            for cell in re.finditer(_CELL + rb"(?<!/)>", xml):
                width, height = max(width, cell[1].rjust(3), key=lambda letters: letters.rjust(3)), cell[2]
            columns = sum((letter - 64) * 26**i for i, letter in enumerate(reversed(width.strip())))
            if columns * int(height) > CELLS_MAX:
                message = (
                    f"{book}: the sheet `{name}` reaches to column {width.strip().decode()} and row {int(height)}."
                )
                raise ArgumentError(message, hint="Delete stray cells, or save the sheet as CSV.")
            found = {note: re.findall(pattern, xml) for pattern, note in _UNREADABLE.items()}
            yield name, [note.format(_listed(cells)) for note, cells in found.items() if cells]


def _listed(cells: list[tuple[bytes, bytes]]) -> str:
    return b", ".join(map(b"".join, cells[:5])).decode() + (f" and {len(cells) - 5:,} more" if cells[5:] else "")


def _filled(row: list[Any]) -> list[Any]:
    return [cell for cell in row if cell != ""]


def _as_csv(rows: Rows, merged: Merged, notes: list[str]) -> tuple[bytes, int]:
    """Return a sheet as CSV without its empty columns, and the number of rows above the header."""
    if not any(map(_filled, rows)):
        return b"", 0
    merged = [(first, last) for first, last in merged if first[0] < len(rows) and first[1] < len(rows[0])]
    titles = {top for (top, _), _ in merged if len(_filled(rows[top])) == 1}
    for (top, left), (bottom, _) in merged:
        for row in rows[top + 1 : bottom + 1]:
            row[left] = rows[top][left]
    header = _header_row(rows, {top for (top, left), (_, right) in merged if left < right} - titles)
    while groups := [(left, right) for (top, left), (_, right) in merged if top == header and left < right]:
        if header + 1 == len(rows) or not all(_filled(rows[header + 1][a + 1 : b + 1]) for a, b in groups):
            break
        above = rows[header]
        for left, right in groups:
            above[left : right + 1] = [above[left]] * len(above[left : right + 1])
        header += 1
        rows[header] = [
            " ".join(dict.fromkeys(map(_text, _filled([*pair])))) for pair in zip(above, rows[header], strict=True)
        ]
        notes.append(f"the merged headings of row {header} are put before the names in row {header + 1}")
    if any(header < top < bottom for (top, _), (bottom, _) in merged):
        notes.append("a cell that is merged over several rows gives its value to each")
    if gap := next((i for i in range(header + 2, len(rows)) if not _filled(rows[i - 1]) and _filled(rows[i])), None):
        notes.append(f"row {gap + 1} follows an empty row and is read as data; move notes or other tables elsewhere")
    used = [i for i in range(len(rows[0])) if any(row[i] != "" for row in rows[header:])]
    timed = {i for i in used if any(type(row[i]) is datetime for row in rows[header + 1 :])}
    text = io.StringIO()
    writer = csv.writer(text)
    for number, row in enumerate(rows):
        if number <= header:  # line breaks here would shift the header's line
            writer.writerow([" ".join(_text(row[i]).split()) for i in used] if _filled(row) else ())
        else:
            writer.writerow([_text(row[i], i in timed) for i in used] if _filled(row) else ())
    return text.getvalue().encode(), header


def _header_row(rows: Rows, grouping: set[int]) -> int:
    """Return the first row that fills over half of the table's width or groups its columns, unless it holds data."""
    numbers = [i for i, row in enumerate(rows) if _filled(row)][:_TITLE_ROWS_MAX]
    width = max(len(_filled(rows[i])) for i in numbers)
    first = next(i for i in numbers if 2 * len(_filled(rows[i])) > width or i in grouping)
    return first if isinstance(_filled(rows[first])[0], str) else numbers[0]


def _text(cell: Any, has_time: bool = False) -> str:
    """Write a cell as ``guessing`` reads it. Calamine gives midnight as a date, and every number as a float."""
    if has_time and type(cell) is date:
        cell = datetime.combine(cell, time())
    return str(int(cell) if type(cell) is float and cell.is_integer() and abs(cell) < 1e18 else cell)
