"""The written manual stays short. The generated reference does not count."""

from tests.docs.doc_reference import NOTE
from tests.docs.doc_runner import ROOT

MANUAL_WORDS_MAX = 80_000
TASK_WORDS_MAX = 1_400
"""A task's page should have about 1,200 words at most. Its exact rules belong under reference/guarantees."""


def words_by_page():
    texts = {page.relative_to(ROOT / "docs"): page.read_text("utf-8") for page in ROOT.glob("docs/**/*.md")}
    return {page: len(text.split()) for page, text in texts.items() if NOTE not in text}


def test_the_manual_is_short():
    assert sum(words_by_page().values()) <= MANUAL_WORDS_MAX


def test_the_page_of_a_task_is_short():
    tasks = {
        page: words for page, words in words_by_page().items() if page.parts[0] in ("memory", "database", "operating")
    }
    assert tasks and {page: words for page, words in tasks.items() if words > TASK_WORDS_MAX} == {}
