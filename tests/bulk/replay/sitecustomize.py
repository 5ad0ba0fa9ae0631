"""Record every import of a process into the folder ``REPLAY_RECORDS``. Python loads this file if it is on the path."""

import functools
import json
import os
import re
import sys
from hashlib import sha256
from importlib.machinery import PathFinder
from types import SimpleNamespace

NODES_MAX = 50_000
"""Of a larger graph, only the counts are recorded."""
_TEMPORARY = re.compile(r"/tmp/[^\s'\"`,;:]*?(?=/[^/\s'\"`,;:]*(?:[\s'\"`,;:]|$))|(?<=127\.0\.0\.1:)\d+")
_running = SimpleNamespace()
"""Not for each thread, since a command runs its method in another."""


def graph_of(database):
    from tests.bulk.graph_content import content

    counts = [database.execute(f"MATCH {pattern} RETURN count(*)").value() for pattern in ("()", "()-->()")]
    if sum(counts) > NODES_MAX:
        return counts
    nodes, relationships = content(database)
    elements = sorted(repr((sorted(labels), values, count)) for (labels, values), count in nodes.items())
    indexes = database.execute("SHOW INDEXES YIELD name RETURN name ORDER BY name").column("name")
    return [*counts, indexes, sha256(repr([elements, sorted(map(repr, relationships.items()))]).encode()).hexdigest()]


def text_of(path):
    if path is None or not os.path.isfile(path):
        return None
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read(100_000)


def record(database, name, arguments, run):
    """Run an import and write down its outcome, unless it is a part of another."""
    if getattr(_running, "is_set", False):
        return run()
    _running.is_set = True
    outcome = {"method": name}
    try:
        done = run()
        outcome["result"] = repr(done)[:20_000]
        return done
    except Exception as error:
        outcome["error"] = f"{type(error).__name__}: {error}"
        raise
    finally:
        _running.is_set = False
        if test := os.environ.get("PYTEST_CURRENT_TEST"):
            outcome |= {"plan": text_of(arguments.get("save_plan")), "bad": text_of(arguments.get("bad_rows"))}
            try:
                outcome["graph"] = graph_of(database)
            except Exception as error:
                outcome["graph"] = type(error).__name__
            outcome = {key: _TEMPORARY.sub("", str(value)) for key, value in outcome.items()}
            path, _, function = test.partition("::")
            with open(os.path.join(os.environ["REPLAY_RECORDS"], "imports.jsonl"), "a", encoding="utf-8") as file:
                file.write(json.dumps([f"{os.path.basename(path)}::{function}", outcome]) + "\n")


def watch_methods(module):
    def recorded(method):
        @functools.wraps(method)
        def run(database, /, *positional, **named):
            return record(database, method.__name__, named, lambda: method(database, *positional, **named))

        return run

    for name, method in list(vars(module.Imports).items()):
        if name.startswith("import_"):
            setattr(module.Imports, name, recorded(method))


def watch_commands(module):
    run = module.run

    def recorded(place, operation, arguments, report):
        if isinstance(place, str) or not operation.startswith("import_"):
            return run(place, operation, arguments, report)
        return record(place, operation, arguments, lambda: run(place, operation, arguments, report))

    module.run = recorded


class Watcher:
    """Patches two modules when they are imported, so that a process loads no more than it does otherwise."""

    def find_spec(self, name, path, target=None):
        watch = {"memoradb.bulk.imports": watch_methods, "memoradb.sharing.bulk": watch_commands}.get(name)
        if watch is None:
            return None
        spec = PathFinder.find_spec(name, path)
        execute = spec.loader.exec_module
        spec.loader.exec_module = lambda module: (execute(module), watch(module))
        return spec


if "REPLAY_RECORDS" in os.environ:
    sys.meta_path.insert(0, Watcher())
