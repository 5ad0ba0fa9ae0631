"""The mixed workload runs on a tiny graph, and README's headline finds its figures."""

import sys

import pytest

from bench.manual import pages
from bench.saved import load


@pytest.mark.skipif(sys.platform != "linux", reason="it reads the clocks of other processes")
def test_the_mix_runs_on_each_protocol_and_fills_the_headline(tmp_path, monkeypatch):
    from bench.mixed import run

    monkeypatch.setattr(run, "ROUNDS", 1)
    head, *rows = table = run.table("mixed", str(tmp_path), tmp_path / "no peers", scale=0.005)
    assert [row[head.index("Failed")] for row in rows] == [0] * 9
    saved = {result["name"]: result["table"] for result in load(pages.SAVED)["rows"]}
    assert "64 clients" in pages.markdown(pages._summary(saved | {"mixed": table}))


@pytest.mark.skipif(sys.platform != "linux", reason="it reads the clocks of other processes")
def test_the_loads_of_overlapping_clients_run(tmp_path, monkeypatch):
    from bench.mixed import overlap, run

    for module in (run, overlap):
        monkeypatch.setattr(module, "ROUNDS", 1)
        monkeypatch.setattr(module, "CLIENTS", (2,))
    for part, servers in (("reports", 2), ("chatbot", 1)):
        head, *rows = run.table(part, str(tmp_path), tmp_path / "no peers", scale=0.005)
        assert [row[head.index("Failed")] for row in rows] == [0] * servers
    head, *rows = overlap.table(str(tmp_path), scale=0.005)
    assert [(row[0], len(row)) for row in rows] == [(name, len(head)) for name in overlap.STATEMENTS]
