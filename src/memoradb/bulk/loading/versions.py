"""Recognise a source that was loaded before, by its content and by its paths."""

from __future__ import annotations

import os
from collections.abc import Hashable, Iterable, Sequence
from functools import cache
from typing import NamedTuple

from memoradb.core.errors import ArgumentError

from ..files.addresses import is_database
from ..files.archives import split_archive
from ..files.file_groups import split_object
from ..files.identity import content_hash, hash_of
from ..files.versioned.stores import file_stamp
from ..files.workbooks import split_workbook


class Loaded(NamedTuple):
    """Some files, and what they are loaded as."""

    files: Sequence[str]
    names: Sequence[str] = ()
    """Their labels or type."""


class Version:
    """A source as it is now, read by one plan."""

    def __init__(self, identity: object, files: Sequence[str], uses: Iterable[Loaded]) -> None:
        """``identity`` covers the plan. A database is only known by its address here, and later by its checksum."""
        self.files = files
        read = [file for file in dict.fromkeys(files) if not is_database(file)]
        self._stamps = {file: _stamp(file) for file in read}
        content = cache(content_hash)
        self.identity = identity
        self.fingerprint = hash_of([identity, [content(file) for file in read]])
        self.marks: set[str] = set()
        """A hash of each file's path, and one of its content, with what it is loaded as."""
        self.recorded_marks: set[str] = set()
        """Leaves out the first file of several, which may be a header that other sources share."""
        for own, names in uses:
            for place, given in enumerate(own):
                file, member = split_object(given) or (given, "")
                if file in self._stamps:
                    marks = {
                        hash_of([names, member, one]) for one in (os.fsencode(os.path.abspath(file)), content(file))
                    }
                    self.marks |= marks
                    if place or len(own) == 1:
                        self.recorded_marks |= marks

    def check_unchanged(self) -> None:
        """Raise ``ArgumentError`` if a file was written since this was made."""
        for file, stamp in self._stamps.items():
            if _stamp(file) != stamp:
                hint = "Run the import again when no other program writes to it."
                raise ArgumentError(f"{file} was changed while it was read.", hint=hint)


def _stamp(file: str) -> Hashable:
    return file_stamp((split_workbook(file) or split_archive(file) or (file,))[0])
