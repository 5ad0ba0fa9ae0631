"""Folders and archives, also within each other and made to exhaust the reader."""

import gzip
import io
import tarfile
import zipfile
from contextlib import ExitStack

import pytest

from memoradb.exchange import files
from memoradb.exchange.report import Report
from tests.exchange.exports import zipped


def read(path):
    report = Report()
    with ExitStack() as stack:
        found = {str(file.name): b"".join(file.chunks()) for file in files.files_of(path, stack, report)}
    return found, " ".join(report.failed)


@pytest.fixture
def _small_allowance(monkeypatch):
    monkeypatch.setattr(files, "UNPACKED_BYTES_FREE", 1 << 16)


def test_archives_are_opened_inside_folders_and_archives(tmp_path):
    inner, packed = zipped({"b.txt": "B", ".hidden": ""}), io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as archive:
        member = tarfile.TarInfo("./in.zip")
        member.size = len(inner)
        archive.addfile(member, io.BytesIO(inner))
    (tmp_path / "a.zip").write_bytes(zipped({"a.txt": "A", "x/t.tgz": packed.getvalue(), "bad.zip": "no"}))
    assert read(tmp_path) == ({"a.zip/a.txt": b"A", "a.zip/x/t.tgz/in.zip/b.txt": b"B"}, "unreadable archives")
    assert list(read(tmp_path / "a.zip")[0]) == ["a.txt", "x/t.tgz/in.zip/b.txt"]


def test_a_word_file_is_not_an_archive(tmp_path):
    (tmp_path / "a.docx").write_bytes(zipped({"word/document.xml": ""}))
    assert list(read(tmp_path / "a.docx")[0]) == ["a.docx"]


def test_endless_nesting_costs_only_what_is_too_deep(tmp_path):
    packed = b""
    for _ in range(30):
        packed = zipped({"a.txt": "A", "in.zip": packed})
    (tmp_path / "a.zip").write_bytes(packed)
    found, failed = read(tmp_path)
    assert len(found) == files.DEPTH_MAX and "nested" in failed


@pytest.mark.usefixtures("_small_allowance")
@pytest.mark.parametrize("shape", ["large", "many"])
def test_a_bomb_costs_no_other_file(tmp_path, shape):
    bomb = zipped({"zeros": bytes(1 << 20)})
    if shape == "many":
        bomb = zipped(dict.fromkeys((f"{n}.zip" for n in range(40)), zipped(dict.fromkeys("abcdefgh", bytes(60_000)))))
    (tmp_path / "a.zip").write_bytes(zipped({"bomb.zip": bomb, "z.txt": "Z"}))
    found, failed = read(tmp_path / "a.zip")
    assert found["z.txt"] == b"Z" and "200 times" in failed and sum(map(len, found.values())) < 1 << 20


@pytest.mark.usefixtures("_small_allowance")
@pytest.mark.parametrize(
    "packed",
    [gzip.compress(bytes(1 << 20)), zipped({"a": bytes(1 << 20)})[:-30], zipped({"a": "A"}, zipfile.ZIP_BZIP2)],
    ids=["gzip", "cut off", "bzip2"],
)
def test_a_file_of_unknown_size_is_stopped_while_it_is_read(tmp_path, packed):
    (tmp_path / "a").write_bytes(packed)
    with pytest.raises(OSError, match="unpack"):
        read(tmp_path / "a")
