"""Dictionary encoding of strings."""

from zlib import crc32

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.storage.checkpoint.container import decode_section
from memoradb.storage.disk.section import Section
from memoradb.storage.properties.dictionary import PART, PackedStrings, StringDictionary, pack, unpack
from tests.storage.internals import encode_section
from tests.storage.work import calls_to


@given(st.lists(st.text(max_size=3)), st.lists(st.text(max_size=3)))
def test_codes_are_given_once_and_ranks_follow_the_order_of_strings(first: list[str], more: list[str]) -> None:
    dictionary = StringDictionary(list(dict.fromkeys(first)))
    codes = {s: dictionary.code(s) for s in first}
    for string in more:
        code = dictionary.intern(string)
        assert dictionary.string(code) == string and codes.setdefault(string, code) == code
    assert len(dictionary) == len(codes) == len(dictionary.strings())
    ranks = dictionary.ranks()
    assert sorted(codes, key=lambda s: ranks[codes[s]]) == sorted(codes)
    assert dictionary.code("not there at all") == -1


@given(st.lists(st.text(max_size=5), unique=True, max_size=60), st.lists(st.text(max_size=5), max_size=20))
def test_a_packed_dictionary_is_what_it_was_before(strings: list[str], more: list[str]) -> None:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("memoradb.storage.properties.dictionary.PART", 8)
        patch.setattr("memoradb.storage.properties.dictionary.PACKED_MIN", 8)
        patch.setattr("memoradb.storage.properties.dictionary.HOT_ASKED", 2)
        plain = StringDictionary(list(strings))
        sections = [
            decode_section(memoryview(encode_section(s)), "f")
            for s in plain.dump("nodes/property-0-strings", len(strings))
        ]
        loaded = StringDictionary.load(sections, len(strings))
        plain.installed(sections, len(strings))
        for dictionary in (loaded, plain):
            for string in [*more, *strings]:
                assert dictionary.string(dictionary.intern(string)) == string
            assert list(dictionary.strings())[: len(strings)] == strings
            assert [dictionary.code(s) for s in strings] == list(range(len(strings)))
            assert [dictionary.string(i) for i in range(len(strings))] == strings
            assert dictionary.decode(list(range(len(strings)))[::-1]) == strings[::-1]
            known = list(dictionary.dump("nodes/property-0-strings", len(dictionary)))
            assert [s for section in known for s in unpack(section)] == list(dictionary.strings())
            assert known[: len(strings) // 8] == sections[: len(strings) // 8]


@given(st.lists(st.text(max_size=2)), st.lists(st.one_of(st.none(), st.text(max_size=2))))
def test_many_strings_get_the_codes_that_each_would_get(known: list[str], more: list[str | None]) -> None:
    one, all = StringDictionary(list(dict.fromkeys(known))), StringDictionary(list(dict.fromkeys(known)))
    assert all.intern_all(more) == [-1 if s is None else one.intern(s) for s in more]
    assert list(all.strings()) == list(one.strings())


@given(st.lists(st.one_of(st.text("abc", max_size=4), st.text(max_size=4))))
def test_strings_are_unpacked_as_they_were_packed(strings: list[str]) -> None:
    assert unpack(Section("s", pack(strings))) == strings


@pytest.mark.parametrize(("stride", "decoded"), [(1, 1), (100, 0)])
def test_only_dense_reads_decode_a_whole_part(monkeypatch: pytest.MonkeyPatch, stride: int, decoded: int) -> None:
    strings, calls = list(map(str, range(PART))), []
    monkeypatch.setattr("memoradb.storage.properties.dictionary.unpack", lambda part: calls.append(part) or strings)
    assert PackedStrings([Section("part", pack(strings))], [0, PART], [])[::stride] == strings[::stride]
    assert len(calls) == decoded


def test_no_single_read_decodes_much_of_a_loaded_dictionary():
    strings = [f"näme {number}" for number in range(20_000)]
    whole = StringDictionary(strings)
    loaded = StringDictionary.load(list(whole.dump("d", len(strings))), len(strings))
    for code in range(0, len(strings) - 2, 7):
        before = loaded.memory_bytes
        assert [loaded.string(code), *loaded.decode([code + 1, code + 2])] == strings[code : code + 3]
        assert loaded.memory_bytes - before < whole.memory_bytes / 10
    assert loaded.memory_bytes == whole.memory_bytes
    assert loaded.strings() == strings


def test_stored_strings_are_looked_up_together_even_if_their_hashes_collide(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("memoradb.storage.properties.dictionary.PART", 8)
    monkeypatch.setattr("memoradb.storage.properties.dictionary.PACKED_MIN", 8)
    assert crc32(b"plumless") == crc32(b"buckeroo")
    for colliding in (["plumless", "buckeroo"], ["plumless", "other"]):
        strings = [*colliding, *map(str, range(62))]
        sections = StringDictionary(list(strings)).dump("strings", len(strings))
        loaded = StringDictionary.load([decode_section(memoryview(encode_section(s)), "f") for s in sections], 64)
        asked = ["buckeroo", *strings[::-1], "buckeroo", "new"]
        assert loaded.look_up(asked).codes.tolist() == [strings.index(s) if s in strings else -1 for s in asked]
        assert calls_to(PackedStrings.__getitem__, loaded.look_up, asked) < len(strings) / 4
