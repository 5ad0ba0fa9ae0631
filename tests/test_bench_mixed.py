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
