"""Access to storage internals that only tests need."""

from dataclasses import replace

import numpy as np

from memoradb.storage.checkpoint.container import EncodedSection
from memoradb.storage.disk.data_file import DataFile
from memoradb.storage.disk.section import Section
from memoradb.storage.properties.pieces import PIECE, encoded
from memoradb.storage.vector.vector_index import VectorIndex


def encode_section(section: Section) -> bytes:
    """Return the complete contents of a section's file."""
    return b"".join(EncodedSection(section).parts())


def encoded_pieces(items: list) -> dict[str, np.ndarray]:
    """Return the arrays that checkpoints up to format 5 have for a chunk of a list."""
    pieces = [encoded(items[first : first + PIECE]) for first in range(0, len(items), PIECE)]
    return {"sizes": np.array(list(map(len, pieces)), np.int64), "values": np.concatenate(pieces)}


def search_mode(index: VectorIndex) -> str:
    """Return ``hnsw`` if the index has an HNSW graph, otherwise ``exact``."""
    index.settle()
    return "hnsw" if any(segment.graph for segment in segments_of(index)) else "exact"


def as_written(sections) -> list[Section]:
    """Give each section a file as large as its arrays, unless it has one from an earlier checkpoint."""
    found = []
    for section in sections:
        size = sum(array.nbytes for array in section.arrays.values())
        found.append(section if section.file else replace(section, file=DataFile(section.name, "", size, "")))
    return found


def segments_of(index) -> list:
    """Return the segments of a vector index."""
    return [segment for table in index.tables.values() for segment in table._encoded.segments]
