"""The blind sheet does not tell the versions apart, and its key gives each its own labels."""

import random
import re

import pytest

from bench.assistants.blind import scored, sheet_and_key

PROMPT = {"at": "2026-03-01 10:00", "branch": "main", "number": 0, "turns": [("Why?", "Because.")]}
TEXTS = {"elder": ["", "noise 0aaaaaaaaaaaaaaa", "misleading", ""], "younger": ["", "noise 0bbbbbbbbbbbbbbb"]}
TEXTS["younger"] += ["helpful", "helpful"]
REPLAYED = {version: [PROMPT | {"text": text} for text in texts] for version, texts in TEXTS.items()}


def test_labels_reach_their_versions_in_either_order():
    sheets = set()
    for seed in range(8):
        sheet, key = sheet_and_key(REPLAYED, random.Random(seed))
        sheets.add(sheet)
        labels = re.findall(r"### Text (\w+)\n\n(\w+)", sheet)
        assert len(labels) == 4 and not any(word in sheet for word in ("Case 1", *TEXTS))
        _, *rows = scored("\n".join(map(" ".join, labels)), key)
        assert [row[1:] for row in rows] == [[2, 1], [0, 2], [1, 1], [1, 0], [0, 14], [22, 22], [10, 0]]
    assert len(sheets) == 2


@pytest.mark.parametrize("last", ["", "4a good", "4a noise\n4a helpful", "4a noise\n5a noise"])
def test_each_text_needs_exactly_one_known_label(last):
    _, key = sheet_and_key(REPLAYED, random.Random(0))
    with pytest.raises(SystemExit, match="label"):
        scored(f"2a noise\n3a noise\n3b noise\n{last}", key)
