"""The GraphRAG guide with the real English model. ``tests/docs`` runs it with a stand-in."""

import json
import re

import memoradb
from tests.cli.command import memoradb as command
from tests.docs.doc_blocks import read_page
from tests.docs.doc_rendering import agrees
from tests.docs.doc_runner import ROOT, PageRun
from tests.memory.embed.models import GUIDE_PASSAGE, GUIDE_QUESTION, downloads
from tests.server.served import serve

GUIDE = ROOT / "docs/database/graphrag.md"
STATEMENT = GUIDE.read_text("utf-8").split('statement = """')[1].split('"""')[0]


def test_the_question_shares_no_word_with_its_passage():
    assert all(text in GUIDE.read_text("utf-8") for text in (GUIDE_QUESTION, GUIDE_PASSAGE))
    assert set(re.findall(r"\w+", GUIDE_QUESTION.lower())).isdisjoint(re.findall(r"\w+", GUIDE_PASSAGE.lower()))


def test_the_related_passages_are_those_closest_to_the_question():
    def embedder(texts):
        return [[1.0, float(len(text))] for text in texts]

    texts = ["x" * length for length in range(9, 0, -1)]
    with memoradb.open(embedder=embedder) as db:
        db.execute("CREATE VECTOR INDEX meaning FOR (c:Passage) ON (c.embedding)")
        db.execute("CREATE FULLTEXT INDEX words FOR (c:Passage) ON EACH [c.text]")
        db.execute("CREATE (:Entity)<-[:MENTIONS]-(:Passage {text: 'not embedded yet'})")
        chunk = "(:Passage {text: text, embedding: ai.embedding(text)})"
        db.execute(f"MATCH (e:Entity) UNWIND $texts AS text CREATE {chunk}-[:MENTIONS]->(e)", {"texts": texts})
        assert db.execute(STATEMENT, {"question": "x"}).rows == [(None, "x", sorted(texts)[1:6])]


@downloads
def test_python_the_shell_mcp_and_http_find_the_passage(tmp_path, monkeypatch):
    from huggingface_hub.constants import HF_HUB_CACHE

    monkeypatch.setenv("HF_HUB_CACHE", HF_HUB_CACHE)  # the page's commands get another home folder
    monkeypatch.chdir(tmp_path)
    page = read_page(GUIDE)
    with PageRun(page, tmp_path, downloads=True) as run:
        outputs = [(block.result, run.run(block).text) for block in page.examples]
    assert [text for shown, text in outputs if shown and not agrees(shown.text, text)] == []
    assert "all-MiniLM-L6-v2" in outputs[0][1] and sum(GUIDE_PASSAGE in text for _, text in outputs) == 2
    script = f":param question {json.dumps(GUIDE_QUESTION)}\n{STATEMENT};\n"
    assert GUIDE_PASSAGE in command("shell", "--data", tmp_path / "library", stdin=script).stdout
    with serve(path=tmp_path / "library") as served:
        assert GUIDE_PASSAGE in served.query(STATEMENT, {"question": GUIDE_QUESTION}).body.decode()
