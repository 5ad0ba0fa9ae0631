"""A file's text does not depend on its kind of Unicode or on how it arrives, and a refusal names the cause."""

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from memoradb.core.errors import ArgumentError
from memoradb.core.text.text_files import Decoder, Undecodable, decode

TEXTS = st.text(st.characters(codec="utf-8", exclude_characters="\0\ufeff")).filter(
    lambda text: not text.startswith("PK\x03\x04")  # that is a ZIP archive
)


def in_chunks(data, size, named=None):
    chunks = (data[start : start + size] for start in range(0, len(data), size))
    return "".join(Decoder("a.txt", named, naming="name it").pieces(chunks))


@given(
    TEXTS,
    st.sampled_from(["utf-8", "utf-8-sig", "utf-16", "utf-32"]),
    st.integers(3, 9),
    st.sampled_from([None, "cp1254"]),
)
@example("", "utf-8-sig", 3, "cp1254")
@example("ASCII\U0001f41d", "utf-8", 3, "cp1254")
def test_unicode_gives_its_text_in_any_chunks_whatever_is_named(text, encoding, size, named):
    assert in_chunks(text.encode(encoding), size, named) == text


@given(st.integers(1, 9), st.sampled_from(["utf-16-le", "utf-16-be", "utf-32-le", "utf-32-be"]))
def test_a_text_that_starts_with_ascii_needs_no_mark(size, encoding):
    assert in_chunks("id,Doğan".encode(encoding), size) == "id,Doğan"


@pytest.mark.parametrize(
    ("text", "encoding"),
    [("a\nb\ncafé", "cp1252"), ("a\nb\nDoğan", "cp1254"), ("a\nb\n東京に住む", "shift_jis"), ("a\nb\nŁódź", "cp1250")],
)
@given(size=st.integers(1, 20))
def test_a_code_page_is_refused_at_its_line_unless_named(text, encoding, size):
    with pytest.raises(Undecodable, match=r"a\.txt, line 3: the text is not UTF-8 at"):
        in_chunks(text.encode(encoding), size)
    assert in_chunks(text.encode(encoding), size, encoding) == text


@given(st.integers(1, 20))
def test_a_refusal_shows_the_start_of_the_word_wherever_the_chunks_end(size):
    with pytest.raises(Undecodable, match=r"(?s)'caf\ufffd'.*cp1252 gives 'café'"):
        in_chunks("Un café".encode("cp1252"), size)


@pytest.mark.parametrize("encoding", ["iso-2022-jp", "utf-16-le"])
def test_a_named_encoding_is_obeyed_even_if_its_bytes_are_all_ascii(encoding):
    assert in_chunks("あい".encode(encoding), 4, encoding) == "あい"


@pytest.mark.parametrize(
    "data", [b"PK\x03\x04", b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1\0\0>", b"SQLite format 3\0\x10", b"\0\0\0\x18ftypmp4"]
)
def test_a_binary_file_is_called_so(data):
    with pytest.raises(Undecodable, match="may be a spreadsheet"):
        decode(data, "a.csv")


def test_zeros_that_a_crash_left_at_the_end_do_not_make_a_file_binary():
    assert decode(b"text\0\0\0", "a.txt").rstrip("\0") == "text"


@pytest.mark.parametrize("name", ["klingon", "base64", "idna", "a\0"])
def test_an_unknown_encoding_is_refused(name):
    with pytest.raises(ArgumentError, match="no character encoding"):
        Decoder("a.txt", name)
