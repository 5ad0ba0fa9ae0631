"""The benchmark of functions can call every built-in one."""

from bench.functions.calls import functions, graph, valid_calls


def test_every_function_has_a_call_to_measure():
    with graph(2) as database:
        assert [f.signature for f in functions() if not any(valid_calls(f, database))] == []
