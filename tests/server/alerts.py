"""Lets promtool evaluate the alert rules of the examples."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

ROOT = Path(__file__).parents[2]
RULES = ROOT / "examples/deploy/alerts.yml"
MANUAL = ROOT / "docs/operating/monitoring.md"


def promtool(*arguments, text=None):
    if not (shutil.which("promtool") or os.environ.get("CI")):
        pytest.skip("promtool is not on PATH; it comes with Prometheus")
    done = subprocess.run(["promtool", *arguments], input=text, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def case(series, alerts, minutes):
    """Expect exactly these alerts after some minutes. ``series`` has a value a minute, in promtool's notation."""
    firing = {
        "expr": 'group by (alertname) (ALERTS{alertstate="firing"})',
        "eval_time": f"{minutes}m",
        "exp_samples": [{"labels": f'{{alertname="MemoraDB{name}"}}', "value": 1} for name in alerts],
    }
    inputs = []
    for name, values in series.items():
        metric = name if name == "up" else f"memoradb_{name}"
        inputs.append({"series": f'{metric}{{job="memoradb"}}', "values": values})
    return {"interval": "1m", "input_series": inputs, "promql_expr_test": [firing]}


def scraped(before, after, alerts):
    """Expect exactly these alerts as soon as a server's metrics have changed."""
    numbers = [name for name, value in before.items() if not isinstance(value, dict)]
    return case({name: f"{before[name]:f} {after[name]:f}" for name in numbers}, alerts, minutes=1)


def check(folder, *cases):
    file = folder / "cases.yml"
    file.write_text(yaml.safe_dump({"rule_files": [str(RULES)], "tests": list(cases)}))
    promtool("test", "rules", str(file))
