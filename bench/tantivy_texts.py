"""The tantivy index of English texts with which the benchmarks compare."""

from collections.abc import Iterable
from importlib import import_module
from pathlib import Path
from typing import Any


def open_index(folder: Path) -> Any:
    """Return an index with one stored and stemmed field, ``text``."""
    tantivy = import_module("tantivy")
    schema = tantivy.SchemaBuilder().add_text_field("text", stored=True, tokenizer_name="en_stem").build()
    return tantivy.Index(schema, str(folder))


def add_texts(index: Any, texts: Iterable[str]) -> None:
    """Commit texts with one writer thread, wait for the merges, and show the texts to new searchers."""
    tantivy, writer = import_module("tantivy"), index.writer(num_threads=1)
    for text in texts:
        writer.add_document(tantivy.Document(text=text))
    writer.commit()
    writer.wait_merging_threads()
    index.reload()
