"""The OpenAPI description, what tools make of it, CORS and the latency histogram."""

import json
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from tornado.web import Application

from memoradb.core.errors import ConfigurationError
from memoradb.memory.memory import OPERATIONS
from memoradb.server.config import ServerConfig
from memoradb.server.http.base import Handler
from memoradb.server.http.openapi import describe
from memoradb.server.observing.metrics_help import HELP
from tests.campaigns import seeds
from tests.server.served import serve

PATH = "/api/v1/openapi.json"
PAGE = "https://app.example.com"


def test_every_memory_operation_is_described_without_a_token():
    with serve(token="secret") as served:
        paths = served.request("GET", PATH).json()["paths"]
    assert {f"/api/v1/memory/{one.command}" for one in OPERATIONS.values()} <= paths.keys()
    assert not any(re.search(r"[()\\]|^/window", path) for path in paths)


def test_every_array_names_its_items_and_a_body_is_required_if_the_server_needs_one():
    arrays = []

    def note_array(part):
        if part.get("type") == "array":
            arrays.append(part)
        return part

    with serve() as served:
        paths = json.loads(served.request("GET", PATH).body, object_hook=note_array)["paths"]
        assert len(arrays) > 50 and all("items" in array for array in arrays)
        for path, methods in paths.items():
            if "post" in methods:
                given = {
                    one["name"]: one["schema"].get("enum", "1")[0] for one in methods["post"].get("parameters", ())
                }
                problem = served.request("POST", path.format(**given)).body
                assert methods["post"]["requestBody"]["required"] == (b"The body " in problem), path


def test_a_new_route_is_described_by_itself():
    class Pets(Handler):
        """Return a pet."""

        async def get(self, kind, number): ...

    paths = describe(Application([(r"/pets/(cat|dog)/([0-9]+)", Pets)]))["paths"]
    found = paths["/pets/{kind}/{number}"]["get"]
    assert found["summary"] == "Return a pet."
    assert found["parameters"][0]["schema"]["enum"] == ["cat", "dog"]


@seeds(quick=0, long=1, soak=40)
def test_schemathesis_finds_no_server_error(seeds):
    import hypothesis
    import schemathesis

    errors = {}
    with serve() as served:
        served.database.memory.store("Ada lives in Lisbon.")
        schema = schemathesis.openapi.from_dict(served.request("GET", PATH).json())
        for seed in seeds:
            mode = schemathesis.GenerationMode.NEGATIVE if seed % 2 else schemathesis.GenerationMode.POSITIVE
            for operation in (found.ok() for found in schema.get_all_operations()):

                @hypothesis.seed(seed)
                @hypothesis.settings(
                    max_examples=4 if len(seeds) == 1 else 20,
                    phases=[hypothesis.Phase.generate],
                    suppress_health_check=list(hypothesis.HealthCheck),
                    database=None,
                    deadline=None,
                )
                @hypothesis.given(operation.as_strategy(generation_mode=mode))
                def call(case):
                    if isinstance(case.query, dict):
                        case.query.pop("wait_ms", None)  # waiting is all that it would do
                    response = case.call(base_url=served.http_url)
                    # 504 answers a client that has set its own short time limit.
                    if response.status_code >= 500 and response.status_code != 504:
                        errors[case.operation.label] = (case.path_parameters, case.query, case.body, response.text)

                try:
                    call()
                except hypothesis.errors.Unsatisfiable, schemathesis.core.control.SkipTest:
                    assert seed % 2, "only invalid requests may be impossible"
    assert not errors


@pytest.mark.skipif(not shutil.which("npm"), reason="needs Node")
def test_the_typescript_example_compiles_against_the_description_and_runs(tmp_path):
    example = Path(__file__).parents[3] / "examples/typescript"
    folder = shutil.copytree(example, tmp_path / "example", ignore=shutil.ignore_patterns("node_modules"))

    def npm(*arguments):
        done = subprocess.run([shutil.which("npm"), *arguments], cwd=folder, capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    with serve() as served:
        (folder / "openapi.json").write_bytes(served.request("GET", PATH).body)
        npm("ci", "--include=dev", "--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund")
        npm("run", "types")
        assert npm("start", "--silent", served.http_url).splitlines() == ["Ada lives in Lisbon.", "memories 1"]


@pytest.mark.parametrize("token", [None, "secret"])
def test_only_pages_from_named_origins_may_read_answers(token):
    signed = {"Authorization": f"Bearer {token}"} if token else {}
    with serve(token=token, cors_origins=f"http://localhost:5173, {PAGE}/") as served:
        asked = served.request("OPTIONS", "/query", None, {"Origin": PAGE, "Access-Control-Request-Headers": "a"})
        assert (asked.status, asked.headers["Access-Control-Allow-Headers"]) == (204, "a")
        for query, status in (("RETURN 1", 200), ("RETURN", 400)):
            answer = served.request("POST", "/query", {"query": query}, {"Origin": PAGE, **signed})
            assert (answer.status, answer.headers["Access-Control-Allow-Origin"]) == (status, PAGE)
        assert served.request("POST", "/query", {"query": "RETURN 1"}, {"Origin": PAGE}).status == (
            401 if token else 200
        )
        for method in ("OPTIONS", "POST"):
            other = served.request(method, "/query", None, {"Origin": f"{PAGE}.example.org"})
            assert other.status in (401, 403)
            assert "Access-Control-Allow-Origin" not in other.headers
        assert served.request("OPTIONS", "/window/a/api/feed", None, {"Origin": PAGE}).status == 403


@pytest.mark.parametrize("origin", ["*", "null", "app.example.com", f"{PAGE}/page"])
def test_what_is_no_origin_is_refused(origin):
    with pytest.raises(ConfigurationError, match="no origin"):
        ServerConfig(cors_origins=origin).check()


def test_metrics_have_help_lines_and_a_latency_histogram(tmp_path):
    with serve(path=tmp_path) as served:
        for _ in range(3):
            served.query("RETURN 1")
        assert served.request("GET", "/metrics").json().keys() <= HELP.keys()
        text = served.request("GET", "/metrics", None, {"Accept": "text/plain"}).body.decode()
    assert re.findall(r"# HELP (\w+)", text) == re.findall(r"# TYPE (\w+)", text)
    counts = [int(n) for n in re.findall(r'memoradb_statement_seconds_bucket\{protocol="http",le=".+"\} (\d+)', text)]
    assert counts == sorted(counts)
    assert counts[-1] == 3
    assert 'memoradb_statement_seconds_count{protocol="http"} 3\n' in text
