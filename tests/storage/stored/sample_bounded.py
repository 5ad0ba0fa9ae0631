"""``59da1a4-documents`` with further nodes, written under tiny limits so that it has each form of checkpoint format 6.

``python -m tests.storage.stored.sample_bounded`` wrote ``written-documents``. It needs a release that can still write
format 5, such as cef181d, with its ``src`` on ``PYTHONPATH``.
"""

from pathlib import Path
from tempfile import TemporaryDirectory

import memoradb
from memoradb.fuzz.thresholds import tiny, under
from tests.storage.archives import unpack
from tests.storage.stored import sample_documents, sample_types

NAME = "written-documents"
ADD_PAGES = """UNWIND range(0, 3999) AS i
    CREATE (:Page {page: i, lines: ['line ' + i % 7], heading: 'Heading ' + i % 700, size: i % 3})"""
EDITS = (
    "CREATE INDEX headings FOR (n:Page) ON (n.heading)",
    "MATCH (n:Page {page: 600}) SET n.lines = ['a new file within an old one']",
    "MATCH (n:Page {page: 5}) REMOVE n.lines",
    "MATCH (n:Page {page: 2000}) DELETE n",
    "MATCH (n:Page) WHERE n.page < 3 SET n.size = reduce(text = '', i IN range(1, 500) | text + i)",
    "MATCH (n:Page) WHERE n.page >= 3500 SET n.heading = 'Appendix ' + n.page",
    "CALL db.awaitIndexes()",
)
QUESTIONS = (
    "MATCH (n:Page) RETURN properties(n)",
    "MATCH (n:Page) WHERE n.heading < 'Heading 2' RETURN n.page",
)


def make(folder):
    """Write the pages in format 5, and change them in format 6."""
    unpack(sample_documents.NAME, folder)
    with memoradb.open(folder / "db") as db:
        db.storage.checkpointer.format = lambda: 5
        db.execute(ADD_PAGES)
        db.execute("CALL db.checkpoint()")
    limits = (
        "storage.properties.pieces.FILE_BYTES",
        "storage.index.segments.SEGMENT_ROWS_MIN",
        "storage.index.text_index",
    )
    with tiny(under(*limits)), memoradb.open(folder / "db") as db:
        for statement in EDITS:
            db.execute(statement)
        db.execute("CALL db.checkpoint()")


def answers(db):
    """Yield the answers about the documents, and then those about the pages."""
    yield from sample_documents.answers(db)
    yield from sample_types.digests(db, QUESTIONS)


if __name__ == "__main__":
    with TemporaryDirectory() as temporary:
        make(Path(temporary))
        sample_types.pack(NAME, Path(temporary), answers)
