"""The check of a release covers every suite, and tells the three outcomes apart."""

import re

from tests.harness.projects import make_project
from tests.harness.release import SUITES, Suite, check
from tests.harness.tree import ROOT


def test_it_has_every_suite_of_the_makefile():
    targets = set(re.findall(r"(?m)^([a-z-]+):", (ROOT / "Makefile").read_text("utf-8")))
    suites = {target for target in targets if target.startswith(("test-", "check-", "sweep", "soak"))}
    assert suites - {"test-changed", "test-tck", "check-release"} | {"docs"} == {suite.target for suite in SUITES}


def test_it_goes_on_with_what_has_not_passed(tmp_path, monkeypatch, capsys):
    root, ran = make_project(tmp_path, monkeypatch), []
    suites = [Suite("good"), Suite("bad"), Suite("far", programs=("no-such-program",), variables=("NO_SUCH_CLONE",))]

    def run(suite, log):
        ran.append(suite.target)
        return ran != ["good", "bad"]

    assert check(root, suites, run) == 1
    report = " ".join(capsys.readouterr().out.split())
    assert "Passed: 1 good Failed: 1 bad: see" in report
    assert report.endswith("Could not run: 1 far needs no-such-program, the variable NO_SUCH_CLONE")
    assert check(root, suites, run) == 3 and check(root, suites[:2], run) == 0
    assert ran == ["good", "bad", "bad"]
