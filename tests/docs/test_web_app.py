"""The application of ``docs/database/application.md`` answers 200 for exactly the writes that it has stored."""

import json
import re
import shutil
import subprocess
import sys
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection

import pytest

import memoradb
from tests.docs.doc_runner import ROOT
from tests.end_to_end.checkout import run
from tests.end_to_end.processes import environment
from tests.ports import free_port
from tests.waiting import eventually

EXAMPLES = ROOT / "examples"
WORKERS = 3
CLIENTS = 8


def request(port, method, path, body=None):
    connection = HTTPConnection("127.0.0.1", port, timeout=100)
    try:
        connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
        response = connection.getresponse()
        return response.status, json.loads(response.read())
    finally:
        connection.close()


@pytest.fixture
def port(tmp_path):
    port, log = free_port(), tmp_path / "log"
    command = [sys.executable, "-m", "uvicorn", "web_app:app", "--app-dir", EXAMPLES, "--port", str(port)]
    command += ["--workers", str(WORKERS), "--no-access-log", "--timeout-worker-healthcheck", "100"]
    variables = environment(PYTHONWARNINGS="error::UserWarning")
    with log.open("w") as output, subprocess.Popen(command, cwd=tmp_path, env=variables, stderr=output) as server:
        try:
            eventually(lambda: log.read_text().count("startup complete") == WORKERS or "Traceback" in log.read_text())
            yield port
        finally:
            server.terminate()
    assert "Traceback" not in log.read_text(), log.read_text()


def test_eight_clients_on_one_counter_and_with_duplicate_keys(port, tmp_path):
    def add(number):
        task = {"title": f"task-{number // 4}", "due": "2025-03-01", "tags": [str(number)]}
        status, answer = request(port, "POST", "/tasks", task)
        assert status != 200 or answer == task
        return status, task

    with ThreadPoolExecutor(CLIENTS) as clients:
        counted = list(clients.map(lambda _: request(port, "POST", "/counter"), range(80)))
        added = list(clients.map(add, range(80)))
    assert {status for status, _ in counted} <= {200, 503} and {status for status, _ in added} <= {200, 409, 503}
    values = sorted(value for status, value in counted if status == 200)
    tasks = [task for status, task in added if status == 200]
    assert Counter(task["title"] for task in tasks) == {f"task-{number}": 1 for number in range(20)}
    assert [request(port, "GET", f"/tasks/{task['title']}")[1] for task in tasks] == tasks
    with memoradb.open(tmp_path / "tasks", create=False) as db:
        (stored,) = db.execute("MATCH (c:Counter) RETURN c.value").column("c.value")
        assert values == list(range(1, stored + 1)) and stored > 40
        assert db.execute("MATCH (t:Task) RETURN count(t)").value() == len(tasks)


def test_the_applications_own_tests_pass(tmp_path):
    for name in ("web_app.py", "test_web_app.py"):  # away from this project's settings for pytest
        shutil.copy(EXAMPLES / name, tmp_path)
    variables = environment(PYTEST_DISABLE_PLUGIN_AUTOLOAD="1", PYTEST_ADDOPTS="")
    run(sys.executable, "-m", "pytest", "-q", cwd=tmp_path, env=variables)


def test_the_guide_shows_the_code_that_runs():
    code = "".join((EXAMPLES / name).read_text("utf-8") for name in ("web_app.py", "test_web_app.py"))
    blocks = re.findall(r"(?s)```py\n(.*?)```", (ROOT / "docs/database/application.md").read_text("utf-8"))
    assert len(blocks) > 4 and [block for block in blocks if block not in code] == []
