"""Any text either parses as a full-text query or raises an error with a position."""

import contextlib

import pytest
from hypothesis import given
from hypothesis import strategies as st

from memoradb.core.errors import ArgumentError
from memoradb.storage.text.query_syntax import Group, Term, parse


@given(st.text('ab +-"()*:^1~?!/&[ANDORT\\', max_size=25))
def test_any_text_is_a_query_or_an_argument_error(text: str) -> None:
    with contextlib.suppress(ArgumentError):  # any other error fails the test
        assert isinstance(parse(text, "syntax"), Group)
    assert isinstance(parse(text), Group) and parse(text, "plain") == Group(should=(Term(text),))


def test_operators_bind_what_stands_beside_them() -> None:
    assert parse("a AND b c") == Group(must=(Term("a"), Term("b")), should=(Term("c"),))
    assert parse("a OR b") == Group(should=(Term("a"), Term("b")))
    assert parse("a NOT b") == parse("a -b") == Group(should=(Term("a"),), must_not=(Term("b"),))
    assert parse("name:par*^2 x") == Group(should=(Term("par*^2"[:3], "name", prefix=True, boost=2.0), Term("x")))
    assert parse('x:"a b"').should == (Term("a b", "x", phrase=True),)
    assert parse("well-known").should == (Term("well-known"),)


@pytest.mark.parametrize(
    "text", ['what?? (tea) AND: "', "tea AND milk?", "a :)", "git push --force", "2 + 2", "mailto:bob", "tea AND"]
)
def test_questions_and_malformed_queries_are_plain_text(text: str) -> None:
    assert parse(text, "auto", ["text"]) == Group(should=(Term(text),))


@pytest.mark.parametrize("text", ["https://x.org/a-b", "note: call Bob", "at 10:30", "C++ std::map", "*bold* a - b"])
def test_punctuation_in_words_is_no_operator(text: str) -> None:
    assert parse(text) == Group(should=tuple(map(Term, text.split())))


def test_a_field_and_a_boost_apply_to_a_whole_group() -> None:
    assert parse('x:(a "b c")^2').should == (parse('x:a^2 x:"b c"^2'),)


@pytest.mark.parametrize("word", ["NASA", "NOT", "a:b", "(a", ":)", '5"', "-a", "a*", "a^2", "a\\", "why?"])
def test_a_backslash_escapes_any_character_in_a_group(word: str) -> None:
    escaped = "".join(c if c.islower() or c.isdigit() else "\\" + c for c in word)
    assert parse(f"g:x AND ({escaped})").must == (Term("x", "g"), Group(should=(Term(word),)))


def test_a_path_keeps_its_backslashes() -> None:
    assert parse(r"C:\Users\ada\ x").should == (Term("C:\\Users\\ada\\"), Term("x"))
