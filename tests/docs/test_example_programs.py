"""The programs in ``examples/`` and the docs' JavaScript run, and print what they should."""

import io
import json
import re
import runpy
import shutil
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest

from tests.server.served import serve

EXAMPLES = Path(__file__).parents[2] / "examples"
README = EXAMPLES.parent / "README.md"
EXPECTED = {
    "quickstart.py": ["Ada reaches Bo in 1 step", "Ada reaches Cy in 2 steps"],
    "hybrid_search.py": ["Parsing dates (python); see also Zones"],
    "three_sessions.py": [
        "First session: you mention it",
        "You: Ines is allergic to walnuts and hazelnuts.",
        "Second session: it comes back, and you mention a change",
        *re.search(r"<!-- told:.*?```text\n(.*?)\n```", README.read_text("utf-8"), re.DOTALL)[1].splitlines(),
        "You: Ines is no longer allergic to hazelnuts.",
        "Third session: both come back",
        "You: Plan a cake for Ines",
        'is told: "Ines is allergic to walnuts and hazelnuts."',
        'is told: "Ines is no longer allergic to hazelnuts."',
    ],
    "agent_memory.py": ["names a time) Ada's flight to Lima leaves on Tuesday"],
}


def test_every_program_is_run() -> None:
    run_elsewhere = {"chatbot.py", "gossip.py", "web_app.py", "test_web_app.py"}
    assert {p.name for p in EXAMPLES.glob("*.py")} == {*EXPECTED, *run_elsewhere}


@pytest.mark.parametrize("name", EXPECTED)
def test_a_program_prints_what_it_should(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capfd: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("sys.argv", [name])
    runpy.run_path(str(EXAMPLES / name), run_name="__main__")
    printed = capfd.readouterr().out.splitlines()
    assert len(printed) >= len(EXPECTED[name])
    for line, wanted in zip(printed, EXPECTED[name], strict=False):
        assert line.endswith(wanted)


def test_the_chatbot_remembers_each_user_apart(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    prompts: list[str] = []

    class Model(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            assert self.path == "/v1/chat/completions"
            prompts.append(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["messages"][0]["content"])
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b'{"choices": [{"message": {"role": "assistant", "content": "I see."}}]}')

    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("OPENAI_API_KEY", "scripted")
    talks = [
        ("ada", "Hi\n\nMy cat is called Miso"),
        ("bo", "What is my cat called?"),
        ("ada", "What is my cat called?"),
    ]
    with HTTPServer(("127.0.0.1", 0), Model) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            for user, typed in talks:
                monkeypatch.setattr(
                    "sys.argv", ["chatbot.py", user, f"http://127.0.0.1:{server.server_port}/v1", "any"]
                )
                monkeypatch.setattr("sys.stdin", io.StringIO(typed))
                runpy.run_path(str(EXAMPLES / "chatbot.py"), run_name="__main__")
        finally:
            server.shutdown()
    monkeypatch.setattr("sys.stdin", io.StringIO("Hi"))
    with pytest.raises(SystemExit, match="No answer from a model"):
        runpy.run_path(str(EXAMPLES / "chatbot.py"), run_name="__main__")
    assert [prompt.count("Miso") for prompt in prompts] == [0, 0, 0, 1]
    assert len((EXAMPLES / "chatbot.py").read_text("utf-8").splitlines()) <= 30


@pytest.mark.skipif(not shutil.which("node"), reason="needs Node")
def test_the_javascript_example_gets_its_answer(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("MEMORADB_TOKEN", "a-token")
    page = (EXAMPLES.parent / "docs" / "memory" / "chatbot.md").read_text("utf-8")
    with serve(token="a-token") as served:
        script = page.split("```javascript\n")[1].split("```")[0].replace("http://127.0.0.1:8080", served.http_url)
        assert served.http_url in script
        printed = subprocess.check_output(["node", "--input-type=module"], input=script, text=True, timeout=60)
        assert printed == "Ada lives in Porto\n42\n"
