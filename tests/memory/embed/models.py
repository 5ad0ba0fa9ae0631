"""What the tests of embedding models ask, and the mark of those that download one."""

import os

import pytest

from memoradb.memory.embed import scale

downloads = pytest.mark.skipif(not os.environ.get("MEMORADB_TEST_MODELS"), reason="`make test-embed` downloads models")
SAME = scale._ANSWERS | {"Hund?": "a dog barks"}


def known(db, question="Hund?"):
    return [found.content for found in db.memory.recall(question, limit=1, min_fit=0.55)]
