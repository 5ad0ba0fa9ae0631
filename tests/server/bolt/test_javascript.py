"""Neo4j's JavaScript driver works in Node, and over a WebSocket in a browser."""

import json
import shutil
import subprocess
from pathlib import Path

from tests.server.bolt.javascript import (
    need,
    package,
)
from tests.server.bolt.values import EXPRESSIONS, comparison
from tests.server.certificates import certify
from tests.server.served import serve
from tests.window.browser import CHROMIUM, chromium

__all__ = ["package"]  # fixtures


SCRIPT = Path(__file__).with_name("javascript.js").read_text("utf-8")
NOT_IN_PYTHON = ["datetime('2020-01-01T00:00[UTC]')", "time('00:00+01:00:30')", "date({year: -99999})"]
CASES = [(expression, comparison(expression)) for expression in (*EXPRESSIONS, *NOT_IN_PYTHON)]
EXPECTED = {
    "unequal": [],
    "others": [True, True, [1, 0.5]],
    "path": [["A"], {"k": "é"}, "R", True],
    "created": 2,
    "sum": 5050,
    "error": ["Neo.ClientError.Statement.ArithmeticError", "22012"],
    "recalled": "Ada lives in Lisbon.",
}


def test_in_node(package):
    with serve(bolt=True, token="the token") as served:
        given = json.dumps([served.bolt_url.replace("bolt", "neo4j"), "the token", CASES])
        call = f"observe(require({json.dumps(str(package))}), ...{given}).then((seen) => console.log('%j', seen))"
        done = subprocess.run([need(shutil.which("node"))], input=(SCRIPT + call).encode(), capture_output=True)
    assert not done.returncode, done.stderr.decode()
    assert json.loads(done.stdout) == EXPECTED


def test_in_a_browser_also_over_tls(package, tmp_path):
    need(CHROMIUM)
    with chromium() as browser, browser.new_context(ignore_https_errors=True) as context:
        for options in ({}, certify(tmp_path)):
            with serve(bolt=True, token="the token", **options) as served, context.new_page() as page:
                page.add_script_tag(path=package / "lib" / "browser" / "neo4j-web.min.js")
                page.add_script_tag(content=SCRIPT)
                given = [served.bolt_url.replace("bolt", "neo4j"), "the token", CASES]
                assert page.evaluate("given => observe(neo4j, ...given)", given) == EXPECTED
