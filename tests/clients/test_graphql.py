"""@neo4j/graphql, which turns GraphQL into Cypher. npm has the library, and only its repository has its tests."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from zlib import crc32

import pytest

from tests.external import NEO4J_GRAPHQL

pytestmark = [
    pytest.mark.skipif("SERVER_PYTHON" not in os.environ, reason="needs the product: run `make test-clients`"),
    NEO4J_GRAPHQL.required,
]

# The library fails by itself with later versions of @graphql-tools, which are therefore those of its lock file.
PACKAGES = """@neo4j/graphql@5.9.1 @neo4j/cypher-builder@1.22.4 graphql@16.9.0 graphql-compose@9.0.11
    @graphql-tools/utils@10.5.5 @graphql-tools/schema@10.0.7 @graphql-tools/merge@9.0.8
    @graphql-tools/resolvers-composition@7.0.2 graphql-parse-resolve-info@4.13.0 neo4j-driver@5.26.0
    jest@29.7.0 jest-extended@4.0.2 @swc/core@1 @swc/jest@0.2 @apollo/server@4 graphql-middleware@6 graphql-tag@2
    is-uuid@1 jsonwebtoken@9 jwks-rsa@3 koa@2 koa-jwt@4 koa-router@13 mock-jwks@1 nock@13 randomstring@1
    supertest@7""".split()
JEST = {
    "transform": {r"\.ts$": "@swc/jest"},
    "setupFilesAfterEnv": ["jest-extended/all"],
    "testTimeout": 120_000,
    "workerIdleMemoryLimit": "1GB",  # Jest keeps the modules of each file that it has run
}
SEARCH_FOLDERS = ("fulltext", "vector")
SAMPLE = int(os.environ.get("COUNT") or 100)
"""How many of the other files run. There are 418."""

FAILING = dict.fromkeys(
    (
        "interface with declared relationships update interface relationship, create edge",
        "interface with declared relationships update interface relationship, connect edge",
    ),
    "expects the newest relationship first, without ORDER BY; see docs/memql/not-yet.md",
)

# One test asks a host that it made up for keys, and the default address may be the developer's real database.
GUARD = """
const { Socket } = require('net'), connect = Socket.prototype.connect;
Socket.prototype.connect = function (...given) {
  const [first, second] = given.flat();
  const { host, port } = typeof first === 'object' ? first : { port: first, host: second };
  if (host === '127.0.0.1' && Number(port) !== 7687) return connect.apply(this, given);
  process.nextTick(() => this.destroy(new Error(`${host}:${port} is not the test's server`)));
  return this;
};"""


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    """A folder with the product's tests, in which the published library takes the place of its sources."""
    folder, modules = tmp_path_factory.mktemp("graphql"), Path(sys.prefix, "npm", "node_modules")
    subprocess.run(
        ["npm", "install", "--loglevel=error", "--ignore-scripts", "--prefix", modules.parent, *PACKAGES], check=True
    )
    for part in ("integration", "utils"):
        shutil.copytree(NEO4J_GRAPHQL.path / "packages/graphql/tests" / part, folder / "tests" / part)
    dated = folder / "tests/integration/types/localdatetime.int.test.ts"  # it takes two days of 2025 for the future
    dated.write_text(dated.read_text("utf-8").replace('"2025-', '"2125-'), "utf-8")
    (folder / "node_modules").symlink_to(modules)
    (folder / "src").symlink_to(modules / "@neo4j/graphql/dist")
    (folder / "jest.config.json").write_text(json.dumps(JEST))
    (folder / "guard.js").write_text(GUARD)
    return folder


def passed(project, server, files):
    """Run some files, and return the number of tests that passed. Only the ``FAILING`` may fail."""
    for name in ("neo4j", "neo4jgraphqlinttestdatabase"):
        server.query("CREATE DATABASE $name", name=name)
    report = project / "report.json"
    command = ["node", "node_modules/jest/bin/jest.js", "--maxWorkers=1", "--json", f"--outputFile={report}"]
    settings = {"NEO_URL": server.url.replace("bolt", "neo4j"), "TZ": "Etc/UTC", "NODE_OPTIONS": "--require ./guard.js"}
    report.unlink(missing_ok=True)
    done = subprocess.run(
        [*command, "--runTestsByPath", *files], cwd=project, env=os.environ | settings, capture_output=True, text=True
    )
    assert report.exists(), done.stderr
    results = json.loads(report.read_text("utf-8"))
    failures = []
    for file in results["testResults"]:
        failed = {test["fullName"] for test in file["assertionResults"] if test["status"] == "failed"}
        if file["status"] == "failed" and not (failed and failed <= FAILING.keys()):
            failures.append(f"{file['name']}\n{file['message']}")
    assert not failures, "\n".join(failures)
    assert "SKIPPING" not in done.stdout + done.stderr  # a test also passes if the server lacks its feature
    print(f"In {len(files)} files, {results['numPassedTests']} tests passed and {results['numFailedTests']} failed.")
    return results["numPassedTests"]


def test_its_own_tests_of_full_text_and_vectors(project, server_of_databases):
    files = [path for path in project.glob("tests/**/*.test.ts") if path.parent.name in SEARCH_FOLDERS]
    assert passed(project, server_of_databases, files) == 88


@pytest.mark.timeout(60 + 20 * SAMPLE)
def test_a_sample_of_its_other_tests(project, server_of_databases):
    def rank(path):
        """Put those first that create databases, and the others in an arbitrary but fixed order."""
        return "createDatabase" not in path.read_text("utf-8"), crc32(path.relative_to(project).as_posix().encode())

    files = [path for path in project.glob("tests/**/*.test.ts") if path.parent.name not in SEARCH_FOLDERS]
    assert passed(project, server_of_databases, sorted(files, key=rank)[:SAMPLE]) >= min(SAMPLE, len(files))
