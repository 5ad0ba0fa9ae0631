"""MCP's conformance suite, against the product's HTTP server with the suite's fixtures added."""

import pytest

from tests.server.mcp.programs import needs_programs, run
from tests.server.served import serve


@needs_programs
@pytest.mark.parametrize("revision", ["2026-07-28", "2025-11-25"])
@pytest.mark.filterwarnings("ignore:.*deprecated")  # the older revision requires logging and sampling
def test_every_scored_scenario_passes(revision, monkeypatch, tmp_path):
    from memoradb.server.mcp import app
    from tests.server.mcp.conformance_fixtures import with_fixtures

    make_server = app.make_server
    monkeypatch.setattr(app, "make_server", lambda *given: with_fixtures(make_server(*given)))
    with serve(mcp=True) as served:
        run("conformance", "server", "--url", served.mcp_url, "--requirements", revision, "-o", ".", cwd=tmp_path)
