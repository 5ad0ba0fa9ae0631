"""Splitting a note into items, without what is not its text."""

import pytest

from memoradb.documents.markup import without_markup
from memoradb.documents.outlines import TEXT_MAX, parts, pieces
from memoradb.exchange.formats.days import day_in

ID = "0123456789abcdef" * 2


def items(text):
    return [f"{piece.path}|{piece.text}" for piece in pieces("N", without_markup(text))]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (
            "# Food\n- tea\n* jam\n\n1. boil\n2) pour",
            [f"N > Food|{one}" for one in ("tea", "jam", "1. boil", "2) pour")],
        ),
        ("Food\n====\n- tea\n\nSo it is.\n---\nEnd", ["N > Food|tea", "N > Food|So it is.", "N > Food|End"]),
        ("Never:\n\n- push\n  hard\n\nLater.", ["N > Never|push\nhard", "N|Later."]),
        (
            "- Bo moved to Rome in May\n\t- by train",
            ["N|Bo moved to Rome in May", "N > Bo moved to Rome in May|by train"],
        ),
        ("- Call Bo\n\t-\n\t- ![](a.png)", ["N|Call Bo"]),
        ("## A\n\t- x\n- ## B\n\t- y\n- z\n- ## C\n- w", ["N > A|x", "N > B|y", "N|z", "N > C|w"]),
        ("- Run\n  ```sh\n  - a %%b%%\n\n  # c\n  ```\n- d", ["N|Run\n```sh\n- a %%b%%\n\n# c\n```", "N|d"]),
        ("- Toggle\n\n    Inside.\n\nOutside.", ["N > Toggle|Inside.", "N|Outside."]),
        ("a %%x%%b\n\n%%\nx\n\n- y\n%%\n<!-- x\n\ny -->\n100%% sure", ["N|a b", "N|100%% sure"]),
        ("## Open\n```dataview\nLIST\n```\n## Map\n![[Map.base]]\n## Text\nHi `= this.x` ^a1b2c3", ["N > Text|Hi"]),
        ("- {{query (todo now)}}\n- #+BEGIN_QUERY\n  {:a 1}\n  #+END_QUERY\n- {{embed [[A]]}}\n- [ ]", []),
        ("- Dune\n  id:: 1\n  collapsed:: true\n  by:: Frank\n  :LOGBOOK:\n  CLOCK: 1\n  :END:", ["N|Dune\nby: Frank"]),
        ("- Meeting\n  template:: m\n\t- Agenda\n- Real <% tp.date.now() %>{{date}}", ["N|Real"]),
        (
            f"<aside>\n💡\n\n[A (b)](P%20{ID}/A%20(b)%20{ID}.md)\n</aside>\n\nOf: C (C%20{ID}.md)",
            ["N|[[A (b)]]", "N|Of: C"],
        ),
    ],
)
def test_items(text, expected):
    assert items(text) == expected


def test_long_texts_are_cut_without_loss_and_tables_keep_their_header():
    for text in ("A sentence. " * 900, "字" * 9_000):
        assert "".join(parts(text)).replace(" ", "") == text.replace(" ", "")
        assert max(map(len, parts(text))) <= TEXT_MAX
    assert all(part.startswith("|a|\n|-|\n|row|") for part in parts("|a|\n|-|\n" + "|row|\n" * 900))
    assert max(map(len, items("".join(f"{'  ' * n}- {n} {'word ' * 50}\n" for n in range(100))))) < 1_000


@pytest.mark.parametrize(
    "name",
    [
        *("2025_03_21", "2025-03-21", "2025.3.21", "20250321", "202503211430 Idea", "2025-03-21 Friday"),
        *("Mar 21st, 2025", "Friday, 21 March 2025", "21.03.2025", "21-03-2025", "03_21_2025", "2025年3月21日"),
    ],
)
def test_the_day_of_a_name(name):
    assert day_in(name)[0] == "2025-03-21"


def test_other_numbers_are_no_days():
    assert not any(map(day_in, ("2025-13-45", "Invoice 120250321", "2025-W12", "03-04-2025", "Marathon 2 2025")))
