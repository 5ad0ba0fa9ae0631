"""Treat a workbook as a folder of CSV files, so that ``shop.xlsx/Orders`` names a sheet. Nothing is written to disk.

If an xlsx sheet declares tables, only they are read, without their totals; a further one is named ``SHEET TABLE``.
Errors, and formulas without a saved result, are missing values. Except in ods, a cell that is merged over rows fills
each of them, and a merged heading precedes the names below it.
"""

from __future__ import annotations

import csv
import io
import os
import posixpath
import re
import zipfile
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import date, datetime, time
from functools import lru_cache
from itertools import islice
from typing import Any, Final
from xml.etree import ElementTree

from memoradb.core.concurrency.cancellation import check_cancelled
from memoradb.core.errors import ArgumentError

ENDINGS: Final = (".xlsx", ".xlsm", ".xlsb", ".xls", ".ods")
CELLS_MAX: Final = 50_000_000
"""Rows times columns of an xlsx sheet. The reader allocates the empty cells too."""

_DEFAULT_NAME: Final = r"(?:Sheet|Tabelle|Feuil|Hoja|Blad|Foglio) ?"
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

    @property
    def columns(self) -> set[bytes]:
        """The names in the header, in lower case."""
        line = next(islice(io.BytesIO(self.text), self.header, None), b"")
        return set(line.strip().lower().split(b","))


@dataclass(frozen=True, slots=True)
class _Table:
    """A range that a person has formatted as a table. Its ``rows`` include the header, but not the totals."""

    name: str
    range: str
    rows: slice
    columns: slice

    def cells(self, sheet: Rows) -> Rows:
        return [row[self.columns] for row in sheet[self.rows]]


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


def takes_book_name(book: str, name: str) -> bool:
    """Return whether a sheet is labelled after its file: ``Sheet1``, and ``Sheet2`` and so on with the same columns."""
    sheets = _sheets(book)
    if name not in sheets or not re.fullmatch(rf"{_DEFAULT_NAME}\d*", name):
        return False
    firsts = [sheet for title, sheet in sheets.items() if re.fullmatch(f"{_DEFAULT_NAME}1?", title)]
    return any(first.columns == sheets[name].columns for first in firsts)


def _sheets(book: str) -> dict[str, Sheet]:
    status = os.stat(book)
    return converted(os.path.abspath(book), status.st_mtime_ns, status.st_size)


@lru_cache(maxsize=8)
def converted(book: str, *_version: int) -> dict[str, Sheet]:
    """Convert all sheets. An import reads each several times, and clears this cache when it ends."""
    import python_calamine as calamine

    sheets: dict[str, Sheet] = {}
    try:
        details = dict(_xlsx_details(book))
        with open(book, "rb") as file, calamine.load_workbook(file) as workbook:
            for about in workbook.sheets_metadata:
                check_cancelled()
                if about.typ == calamine.SheetTypeEnum.WorkSheet:
                    sheet, merged = _sheet_with_merged_cells(workbook, about.name)
                    notes, tables = details.get(about.name, (["any cells with errors are read as missing values"], []))
                    if merged is None:
                        notes.append("any merged cells have their value in the first cell only")
                    rows = sheet.to_python(skip_empty_area=False)
                    is_hidden = about.visible != calamine.SheetVisibleEnum.Visible
                    if not tables:
                        sheets[about.name] = Sheet(*_as_csv(rows, merged or [], notes), is_hidden, notes)
                    for table in tables:
                        name = about.name if table is tables[0] else f"{about.name} {table.name}"
                        sheets[name] = _declared(rows, table, tables, is_hidden, notes)
    except (calamine.CalamineError, OSError, zipfile.BadZipFile, ElementTree.ParseError, KeyError) as error:
        raise ArgumentError(
            f"{book} cannot be read as a workbook: {error}.",
            hint="If it has a password, or is CSV or HTML under this name, open it and save it again as plain xlsx.",
        ) from None
    return sheets


def _sheet_with_merged_cells(workbook: Any, name: str) -> tuple[Any, Merged | None]:
    """Return a sheet and its merged ranges. They are None if calamine cannot read those of this format."""
    import python_calamine as calamine

    unsupported = getattr(calamine, "MergedCellsNotSupported", None)
    if unsupported is None:  # before 0.12, it reads them without being asked
        sheet = workbook.get_sheet_by_name(name)
    else:
        try:
            sheet = workbook.get_sheet_by_name(name, load_merged_cells=True)
        except unsupported:
            return workbook.get_sheet_by_name(name, load_merged_cells=False), None
    return sheet, sheet.merged_cell_ranges


def _declared(rows: Rows, table: _Table, tables: list[_Table], is_hidden: bool, notes: list[str]) -> Sheet:
    """Return one of the ``tables`` of a sheet. Its rows keep their numbers, for the messages about them."""
    if sum(len(_filled(row)) for row in rows) > sum(len(_filled(row)) for each in tables for row in each.cells(rows)):
        notes = [*notes, f"only the declared table {table.range} is read, without the cells around it and its totals"]
    cells = table.cells(rows)
    if not any(map(_filled, cells)):
        return Sheet(b"", 0, is_hidden, notes)
    above = [[""] * len(cells[0])] * table.rows.start
    return Sheet(_written([*above, *cells], len(above)), len(above), is_hidden, notes)


def _tables_of(archive: zipfile.ZipFile, sheet_file: str) -> Iterator[_Table]:
    """Yield the tables with a header row that an xlsx sheet declares (ECMA-376, 18.5.1.2)."""
    folder, name = posixpath.split(sheet_file)
    links = f"{folder}/_rels/{name}.rels"
    if links not in archive.namelist():
        return
    for link in ElementTree.fromstring(archive.read(links)):
        if not link.get("Type", "").endswith("/table"):
            continue
        file = posixpath.normpath(posixpath.join(folder, link.get("Target", ""))).lstrip("/")
        table = ElementTree.fromstring(archive.read(file))
        corners = re.fullmatch(r"([A-Z]{1,3})([1-9]\d{0,6}):([A-Z]{1,3})(\d{1,7})", table.get("ref", ""))
        if corners and table.get("headerRowCount") != "0":
            left, top, right, bottom = corners.groups()
            totals = table.get("totalsRowCount") == "1"
            columns = slice(_column_number(left.encode()) - 1, _column_number(right.encode()))
            yield _Table(table.get("displayName", ""), corners[0], slice(int(top) - 1, int(bottom) - totals), columns)


def _column_number(letters: bytes) -> int:
    return sum((letter - 64) * 26**i for i, letter in enumerate(reversed(letters)))


def _xlsx_details(book: str) -> Iterator[tuple[str, tuple[list[str], list[_Table]]]]:
    """Yield each xlsx sheet's name, with notes on the cells that calamine wrongly gives as empty, and its tables."""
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
            if _column_number(width.strip()) * int(height) > CELLS_MAX:
                message = (
                    f"{book}: the sheet `{name}` reaches to column {width.strip().decode()} and row {int(height)}."
                )
                raise ArgumentError(message, hint="Delete stray cells, or save the sheet as CSV.")
            found = {note: re.findall(pattern, xml) for pattern, note in _UNREADABLE.items()}
            notes = [note.format(_listed(cells)) for note, cells in found.items() if cells]
            tables = _tables_of(archive, f"xl/{files[link]}")
            yield name, (notes, sorted(tables, key=lambda table: (table.rows.start, table.columns.start)))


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
    return _written(rows, header), header


def _written(rows: Rows, header: int) -> bytes:
    used = [i for i in range(len(rows[0])) if any(row[i] != "" for row in rows[header:])]
    timed = {i for i in used if any(type(row[i]) is datetime for row in rows[header + 1 :])}
    text = io.StringIO()
    writer = csv.writer(text)
    for number, row in enumerate(rows):
        if number <= header:  # line breaks here would shift the header's line
            writer.writerow([" ".join(_text(row[i]).split()) for i in used] if _filled(row) else ())
        else:
            writer.writerow([_text(row[i], i in timed) for i in used] if _filled(row) else ())
    return text.getvalue().encode()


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
