"""The benchmark tables of README and the manual are those of the saved results."""

import re

import pytest

from bench.manual import pages

pytestmark = pytest.mark.parametrize("page", list(pages.blocks()), ids=lambda page: page.name)


def test_a_page_shows_the_saved_results(page):
    text, parts = page.read_text("utf-8"), pages.blocks()[page]
    assert text == pages.filled(page, parts), "Run `make figures`."


def test_figures_that_were_changed_by_hand_are_restored(page, tmp_path):
    parts = pages.blocks()[page]
    text, edited = pages.filled(page, parts), tmp_path / page.name
    for part in parts.values():
        assert part in text
        edited.write_text(text.replace(part, re.sub(r"\d+", "99", part)), "utf-8")
        assert pages.filled(edited, parts) == text


def test_a_table_cannot_leave_the_check_by_losing_its_comment(page, tmp_path):
    edited = tmp_path / page.name
    edited.write_text(page.read_text("utf-8").replace(": end -->", " -->"), "utf-8")
    with pytest.raises(SystemExit, match="no place for a table"):
        pages.filled(edited, pages.blocks()[page])
