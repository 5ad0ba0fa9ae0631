"""A passage is never a bare heading or half a code block, and its lines are where the file has it."""

import random

import pytest

from memoradb.documents.passages import split_markdown

HEADINGS = ["# Top", "## Two words", "### 3. A question?", "1 Underlined.\n===", "Lower\n--"]
WHOLE = [
    "Plain text\nover two lines.",
    "```python\n# no heading\n\ndef f():\n\n    - x\n```",
    "~~~\n" + "long line of code\n\n" * 200 + "~~~",
    "Run this:\n\n    a()\n\n    - b\n\n    }",
    "- entry with some more words\n  - inner\n\n  ```\n  c\n\n  d\n  ```",
    "| a | b |\n|---|---|\n| 1 | 2 |",
    "Never delete these:\n\n* a.db\n* b.db",
    "It is 5 %% 2, or <b>so</b>.",
    "**Like a heading**\n\nWith its text.",
]


@pytest.mark.parametrize("seed", range(20))
def test_blocks_stay_whole_whatever_surrounds_them(seed):
    blocks = random.Random(seed).choices([*HEADINGS, *WHOLE], k=12)
    text = "---\ntitle: Named\n---\n\n" + "\n\n<!-- apart -->\n\n".join(blocks)
    split = split_markdown("file", text.replace("\n", "\r\n") if seed % 2 else text)
    assert split.title == "Named"
    assert [passage.text for passage in split.passages] == [block for block in blocks if block in WHOLE]
    for passage in split.passages:
        assert "\n".join(text.split("\n")[passage.first_line - 1 : passage.last_line]) == passage.text


def test_long_prose_is_cut_after_sentences():
    passages = split_markdown("file", "A sentence ends here. " * 200).passages
    assert len(passages) == 3 and all(passage.text.endswith("here.") for passage in passages)


@pytest.mark.parametrize("text", ["**Do not reboot.**", "    make test", "- [[A]]\n\t- x y z"])
def test_a_paragraph_above_a_block_is_a_passage_of_its_own(text):
    passages = split_markdown("file", f"---\n\nFirst.\n\n---\n\nNew.\n\n{text}\n").passages
    assert [passage.text for passage in passages] == ["First.", "New.", text]
