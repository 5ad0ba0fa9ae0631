"""Products that were written for Neo4j, against a real server process. ``make test-clients`` runs them.

They need conflicting versions of the driver and of ``mcp``, so each has an environment of its own, without MemoraDB.
"""

import os
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from xml.etree import ElementTree

import pytest

from tests.clients import share
from tests.clients.examples import run_example
from tests.ports import free_port

PYTHON = os.environ.get("SERVER_PYTHON", sys.executable)
"""The interpreter that has MemoraDB."""

COUNTED = ("test_graphiti", "test_langchain", "test_neomodel")
"""The modules whose servers compile at once, and count the statements that are compiled."""

MEMORIES = """\
CALL memory.store('Ada drinks green tea every morning', {about: ['Ada'], concepts: ['tea'], session: 'kitchen'})
YIELD id WITH id AS first
CALL memory.store('Ada lives in Lisbon', {subject: 'Ada', predicate: 'lives_in', object: 'Lisbon', session: 'kitchen'})
YIELD id WITH id AS second
CALL memory.store('Bo prefers short answers', {type: 'preference', about: ['Bo']}) YIELD id RETURN id"""
READS = ("recall('Ada tea Lisbon Bo')", "recent()", "topics()", "projects()", "facts()", "review()", "briefing()")

# Some tests of a product name Neo4j's default address, where the developer may have a real database.
_GUARD = """
import sys
def refuse(event, arguments):
    if event == "socket.connect" and type(to := arguments[1]) is tuple and (to[0] != "127.0.0.1" or to[1] == 7687):
        raise ConnectionRefusedError(f"{to} is not the test's server")
sys.addaudithook(refuse)"""


@dataclass(frozen=True)
class Server:
    """A running server. With ``--no-auth`` and no users, it accepts any name and password."""

    url: str
    data: Path
    auth = ("neo4j", "password")

    def query(self, text: str, **parameters: object) -> list[dict]:
        """Run a statement over Bolt and return its rows."""
        import neo4j

        with neo4j.GraphDatabase.driver(self.url, auth=self.auth) as driver, driver.session() as session:
            return session.run(share.OURS + text, parameters).data()

    def add_administrator(self, password: str) -> None:
        """Create the user ``neo4j``, which turns authentication on."""
        for text in (f"CREATE USER neo4j SET PASSWORD '{password}' CHANGE NOT REQUIRED", "GRANT ROLE admin TO neo4j"):
            subprocess.run([PYTHON, "-m", "memoradb", "query", "--data", self.data, text], check=True)

    def memories(self) -> dict[str, list]:
        """Return what the memory's reading operations say. Scores and statements vary, so they are left out."""
        rows = {read: self.query(f"CALL memory.{read}") for read in READS}
        return {read: [row.get("content") or row.get("cases") or row for row in rows[read]] for read in READS}


@contextmanager
def _serve(data: Path, run_log: Path | None, option: str = "--data", is_open: bool = True) -> Iterator[Server]:
    port, log = free_port(), data.with_suffix(".log")
    ports = ["--bolt-port", str(port), "--http-port", "0", "--wire-port", "0", "--mcp-port", "0"]
    program = ["-m", "memoradb"] if run_log is None else [Path(__file__).with_name("counting_server.py"), run_log]
    command = [PYTHON, *program, "serve", option, data, *ports, *["--no-auth"] * is_open]
    with (
        log.open("w") as errors,
        subprocess.Popen(command, stdout=subprocess.PIPE, stderr=errors, text=True) as process,
    ):
        try:
            assert any("Ctrl-C stops the server." in line for line in process.stdout), log.read_text()
            yield Server(f"bolt://127.0.0.1:{port}", data)
        finally:
            process.terminate()


@pytest.fixture(scope="module")
def run_log(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path | None]:
    """The log of all servers of a counted module. After its last test, enough of its statements must be compiled."""
    if request.path.stem not in COUNTED:
        yield None
        return
    log = tmp_path_factory.mktemp("runs") / "runs.jsonl"
    log.touch()
    yield log
    counts = Counter(share.outcomes(log).values())
    print(f"\n{share.report(counts)}")
    is_selection = request.config.option.keyword or any("::" in argument for argument in request.config.args)
    assert is_selection or counts["compiled"] >= share.SHARE_MIN * counts.total() > 0, share.report(counts)


@pytest.fixture
def empty_server(tmp_path: Path, run_log: Path | None) -> Iterator[Server]:
    """A server without data, for calls that read or delete every node."""
    with _serve(tmp_path / "empty", run_log) as server:
        yield server


@pytest.fixture
def run_on_default_server(tmp_path: Path):
    """Return a function that runs the manual's example under a heading, on a server that asks for its owner's token."""
    with _serve(tmp_path / "default", None, is_open=False) as server:
        yield partial(run_example, url=server.url, MEMORADB_TOKEN=(server.data / ".owner-token").read_text().strip())


@pytest.fixture
def server_of_databases(tmp_path: Path) -> Iterator[Server]:
    """A server on which clients can create databases."""
    with _serve(tmp_path / "databases", None, "--databases") as server:
        yield server


@pytest.fixture
def server(tmp_path: Path, run_log: Path | None) -> Iterator[Server]:
    """A server with three memories. The test fails if it changes what the memory says."""
    with _serve(tmp_path / "data", run_log) as server:
        server.query(MEMORIES)
        server.query("MATCH (m:Memory) SET m.embedding = vector([1, 0, 0, 0], 4, FLOAT32)")  # as an embedder does
        before = server.memories()
        yield server
        assert server.memories() == before


@pytest.fixture
def own_suite(tmp_path: Path):
    """Return a function that runs the tests in a product's source archive, and returns the names of those that fail."""

    def run(requirement: str, *arguments: str, **environment: str) -> set[str]:
        folder, report = Path(sys.prefix, "source"), tmp_path / "report.xml"
        if not any(folder.glob("*/")):
            only = ["--no-deps", "--no-binary", requirement.partition("==")[0]]
            subprocess.run([PYTHON, "-m", "pip", "download", "-q", *only, "-d", folder, requirement], check=True)
            subprocess.run([PYTHON, "-m", "tarfile", "-e", *folder.glob("*.tar.gz"), folder], check=True)
        (tmp_path / "sitecustomize.py").write_text(_GUARD)
        environment["PYTHONPATH"] = os.pathsep.join(filter(None, (str(tmp_path), environment.get("PYTHONPATH"))))
        environment["PATH"] = os.pathsep.join((str(Path(sys.executable).parent), os.environ["PATH"]))
        command = [sys.executable, "-m", "pytest", "-q", "--tb=short", f"--junitxml={report}", *arguments]
        status = subprocess.run(command, cwd=next(folder.glob("*/")), env=os.environ | environment).returncode
        assert status in (pytest.ExitCode.OK, pytest.ExitCode.TESTS_FAILED)
        cases = ElementTree.parse(report).iter("testcase")
        return {case.attrib["name"] for case in cases if any(part.tag in ("failure", "error") for part in case)}

    return run
