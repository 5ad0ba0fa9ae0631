"""``memoradb``, with every plan compiled at once, and a log that says which engine ran each statement of a Bolt client.

    python counting_server.py LOG serve ...

The log has a JSON array for each run of a data statement that succeeds: its text, and its outcome (see ``share.py``).
"""

import json
import sys
import threading
from collections.abc import Iterator

from memoradb.__main__ import main
from memoradb.memql.compiled.runner import Compiler
from memoradb.memql.exec.runtime.operator import Operator
from memoradb.memql.exec.scans.node_scan import NodeScan
from memoradb.memql.session import QueryEngine


def operators(root: Operator) -> Iterator[Operator]:
    yield root
    for child in (*root.children, *(subquery.plan for subquery in root.subqueries)):
        yield from operators(child)


def outcome_of(plan, is_finished: bool) -> str:
    """Say whether a compiled function has finished a run of a plan, or why not."""
    if any(isinstance(operator, NodeScan) for operator in operators(plan.root)):
        return "label scan"
    if is_finished:
        return "compiled"
    return plan.tier.refusal or ("it gave up" if plan.tier.give_ups else "its options rule out the compiler")


def log_runs(path: str) -> None:
    """Wrap the methods that choose an engine. Statements that procedures run are not the client's, and are left out."""
    run_statement, function_for, run_function = QueryEngine.run, Compiler.function_for, Compiler.run
    thread = threading.local()

    def choose(compiler, plan, *arguments):
        compiler.hot_runs = 0
        return function_for(compiler, plan, *arguments)

    def run_compiled(compiler, plan, function, run, *arguments):
        found = run_function(compiler, plan, function, run, *arguments)
        if run.caller is None:
            thread.is_finished = found is not None
        return found

    def run(engine, text, prepared, given, view, options, overlay=None, caller=None, *engines):
        thread.is_finished = False
        result = run_statement(engine, text, prepared, given, view, options, overlay, caller, *engines)
        is_finished, logical = thread.is_finished, prepared.plan.logical
        is_data = logical.statement_type != "s" and not logical.mode.value and text.split()[0].upper() != "SHOW"
        if is_data and caller is None and options.caller.protocol == "bolt":
            plan = prepared.plan.for_view(view, overlay, {**given, **prepared.literals})
            if overlay is not None and logical.may_write and not options.read_only:
                plan = plan.for_writer(overlay)
            with open(path, "a", encoding="utf-8") as log:
                log.write(json.dumps([text, outcome_of(plan, is_finished)]) + "\n")
        return result

    QueryEngine.run, Compiler.function_for, Compiler.run = run, choose, run_compiled


if __name__ == "__main__":
    log_runs(sys.argv.pop(1))
    main()
