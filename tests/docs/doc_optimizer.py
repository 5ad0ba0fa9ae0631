"""Generate the optimizer page from the rules' docstrings and the golden plans.

Each rule and physical alternative gets a description, a query, and the plans without and with it.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass, replace
from functools import cache, cached_property
from inspect import cleandoc, getsource
from pathlib import Path

import memoradb
from memoradb.memql.cost import constants
from memoradb.memql.explain.lines import logical_lines, physical_lines
from memoradb.memql.explain.wording import alternative_in_words, duration
from memoradb.memql.optimize import drafts, feedback, plan_choice, probes
from memoradb.memql.optimize.planner import PhysicalPlan
from memoradb.memql.rewrite.driver import RULES
from memoradb.memql.rewrite.rule import Rule
from memoradb.memql.rewrite.switches import ALTERNATIVES
from tests.golden import DIRECTORY, Case, GoldenFile

NO_CACHE = ("",)
"""A dummy rule name to disable. This bypasses the plan cache, which would replace literals with parameters."""

VERBOSE_CASE = "EXPLAIN VERBOSE MATCH (p:Person {id: 7})"
"""Prefix of the query in ``golden/explain`` that illustrates EXPLAIN VERBOSE."""


@dataclass(frozen=True)
class Example:
    """A golden query, and its plan without and with one rule or alternative."""

    comment: str
    query: str
    logical: bool
    without: str
    with_it: str

    @property
    def lines(self) -> int:
        """Total number of lines in both plans."""
        return len(self.without.splitlines()) + len(self.with_it.splitlines())


@dataclass(frozen=True)
class _Planned:
    """A golden case with the database it runs on."""

    database: memoradb.Database
    case: Case

    @cached_property
    def rules(self) -> tuple[str, ...]:
        """The rules and alternatives that the plan uses."""
        return self._plan(NO_CACHE).rules

    def example(self, name: str, logical: bool) -> Example:
        """Render the logical or physical plan without and with ``name``."""
        comment = " ".join(line.removeprefix("#").strip() for line in self.case.comment.splitlines())
        return Example(comment, self.case.text, logical, self._shown((name,), logical), self._shown(NO_CACHE, logical))

    def _plan(self, disabled: tuple[str, ...]) -> PhysicalPlan:
        return self.database.query_engine.prepare(self.case.text, self.database.storage.snapshot(), disabled).plan

    def _shown(self, disabled: tuple[str, ...], logical: bool) -> str:
        plan = self._plan(disabled)
        lines = logical_lines(plan.rewritten) if logical else physical_lines(plan.root)
        return "\n".join(f"{'  ' * x.depth}{x.name}  {x.details}".rstrip() for x in lines)


@cache
def _cases(path: Path) -> tuple[_Planned, ...]:
    """Load a golden file's cases and build their graphs."""
    found: list[_Planned] = []
    database = memoradb.open(None)
    for case in GoldenFile.read(path).cases:
        if case.kind == "graph":
            database = memoradb.open(None)
            for statement in case.text.split(";"):
                if statement.strip():
                    database.execute(statement)
        else:
            found.append(_Planned(database, case))
    return tuple(found)


def rule_example(name: str) -> Example:
    """Return the rule's first golden case, preferring one whose displayed plan changes."""
    cases = [c for c in _cases(DIRECTORY / "plans" / f"{name}.txt") if c.case.options.get("expect") == name]
    found = [case.example(name, case.case.kind == "logical") for case in cases]
    return next((e for e in found if e.without != e.with_it), found[0])


def alternative_example(name: str) -> Example:
    """Pick a golden case for a physical alternative, preferring short cases that test it."""
    rules = {rule.__name__ for rule in RULES}
    found: list[tuple[tuple[bool, bool, bool, bool, int, str], Example]] = []
    for path in sorted((DIRECTORY / "plans").glob("*.txt")):
        for case in _cases(path):
            if name in case.rules:
                example = case.example(name, False)
                same, about = example.without == example.with_it, case.case.options.get("expect") == name
                rank = (
                    same,
                    not about,
                    "writes" in case.case.options,
                    path.stem in rules,
                    example.lines,
                    example.query,
                )
                found.append((rank, example))
    if not found:
        raise LookupError(f"no case in tests/golden/plans takes {name}")
    return replace(min(found, key=lambda item: item[0])[1], comment="")  # the comment refers to other cases


# --- the page ----------------------------------------------------------------


def optimizer_page(note: str) -> str:
    """Generate the page, with ``note`` as its do-not-edit marker."""
    lines = ["# The optimizer", "", note, "", cleandoc(_INTRODUCTION), ""]
    lines += ["| Constant | Cost in ns | Operation |", "|---|---|---|"]
    lines += [f"| `{name}` | {value:,g} | {text} |" for name, value, text in _constants()]
    lines += ["", cleandoc(_replanning()), "", "## How to read EXPLAIN VERBOSE", "", cleandoc(_READING), ""]
    lines += ["```text", *_verbose().split("\n"), "```", "", cleandoc(_AFTER_READING), ""]
    lines += ["## Rewrite rules", "", cleandoc(_RULES.format(count=len(RULES))), ""]
    for rule in RULES:
        lines += [f"### {rule.__name__}", "", _law(rule), "", *_shown(rule.__name__, rule_example(rule.__name__))]
    lines += ["## Physical alternatives", "", cleandoc(_ALTERNATIVES), ""]
    for name in ALTERNATIVES:
        lines += [f"### {name}", "", alternative_in_words(name), ""]
        if name == drafts.SWITCH:
            lines += ["EXPLAIN never shows it; see [drafts](#drafts).", ""]
        else:
            lines += _shown(name, alternative_example(name))
    return "\n".join(lines)


def _constants() -> Iterator[tuple[str, float, str]]:
    for name, text in re.findall(r'(\w+_ns): float = .*\n +"""(.*)"""', getsource(constants.Costs)):
        yield name.upper(), getattr(constants.DEFAULT_COSTS, name), text


def _law(rule: Rule) -> str:
    """Return the rule's module docstring as Markdown."""
    return cleandoc(sys.modules[rule.__module__].__doc__ or "").replace("``", "`")


def _shown(name: str, example: Example) -> Iterator[str]:
    if example.comment:
        yield from (example.comment, "")
    yield from ("```cypher", example.query, "```", "")
    what = "Logical plan" if example.logical else "Plan"
    if example.without == example.with_it:
        yield from (f"{what}; `{name}` changes its execution but not its display:", "", "```text")
        yield from (*example.with_it.split("\n"), "```", "")
        return
    yield from (f"{what} without `{name}`:", "", "```text", *example.without.split("\n"), "```", "")
    yield from ("With it:", "", "```text", *example.with_it.split("\n"), "```", "")


def _verbose() -> str:
    cases = GoldenFile.read(DIRECTORY / "explain" / "verbose.txt").cases
    case = next(c for c in cases if c.kind == "show" and c.text.startswith(VERBOSE_CASE))
    return f"{case.text}\n\n{case.expected}"


def _replanning() -> str:
    return _REPLANNING.format(
        factor=f"{feedback.FACTOR:.0f}",
        plans=plan_choice.PLANS_MAX,
        cheap=duration(probes.CHEAP_NS),
        most=feedback.REPLANS_MAX,
        rows=f"{feedback.ROWS_MIN:,}",
        slow=duration(feedback.SLOW_NS),
        slower=feedback.SLOWER,
        nodes=drafts.NODES_MIN,
        price=duration(drafts.PRICE_OPERATORS * constants.DEFAULT_COSTS.operator_ns),
        runs=drafts.RUNS_MAX,
    )


_INTRODUCTION = """
The optimizer rewrites a query into a cheaper equivalent, then uses graph statistics to choose a physical plan. Its
choices affect only what the language leaves open: the order of unsorted rows, the last digits of a sum of floats, and
which of several equally short paths is returned. Tests disable and enable each rule and alternative in isolation, and
compare with a reference interpreter.

This page describes the process and shows a plan before and after each rule. Use [EXPLAIN or
PROFILE](../memql/explain-profile.md) to see your own plans. [Planner design](../design/planning.md) gives the reasons
behind the design.

## How a query becomes a plan

1. The plan cache is searched by exact text, then with literals replaced by parameters, so that `{age: 30}` and `{age:
   31}` share a plan. On a miss, the query is parsed, its names are resolved and its types checked.
2. The binder builds the *logical plan*, a tree of operations on rows. Each MATCH is one node that holds an unordered
   pattern graph and its predicates.
3. [Rewrite rules](#rewrite-rules) transform the tree bottom-up until none applies. Rules ignore costs: each one
   always helps or enables another.
4. Each pattern is ordered by dynamic programming over its connected subgraphs, considering every access path,
   direction, expansion, intersection and join. Large patterns are planned greedily, lowest fan-out first.
5. The planner considers [physical alternatives](#physical-alternatives), such as counting matches without producing
   them, and takes the cheapest.
6. Redundant checks are removed. If every `:LIVES_IN` ends at a `:City`, the plan skips that label check and records
   this *fact*. Facts are rechecked before each run; if one is false, the statement is planned again.

## Statistics

Estimates use exact counts of nodes per label and label pair, and of relationships per type and endpoint labels.
Degree distributions and property statistics (distinct values, histogram, most common values) are measured on first
use, from a sample in large graphs. Statistics describe the state being queried, including a past one. `CALL
db.stats()` shows them.

Following a relationship reaches high-degree nodes more often than others. The planner therefore uses the expected
degree of a node *reached by a relationship*, which exceeds the mean on skewed graphs.

## Costs

A plan's cost is its estimated time in nanoseconds: each operator's rows times its cost per row. Only the ratios
matter. `memoradb calibrate` measures the costs on your machine and stores them in the database directory for the next
`open`. Uncalibrated databases and the tests use these defaults:
"""

_REPLANNING = """
## Plans for different values

A search should start at the rarer value: for routes between the United States and Tuvalu, at Tuvalu, whichever
parameter names it. So a statement keeps up to {plans} plans. Before each run, it estimates the selectivity of its
conditions for the given literals and parameters. It reuses a plan that was made for similar selectivities, or whose
estimated cost stays below {cheap}. Otherwise it gets another plan. This includes writes. A simple `CREATE`, or a lookup
of one indexed value with at most one hop, skips the choice.

EXPLAIN and PROFILE show the plan that the statement would get next with the same values.

## Drafts

Planning a pattern of {nodes} or more nodes often takes longer than running it. Such a read first gets a *draft*: a
greedy join order, without the alternatives that are costly to plan. The draft runs if its estimated cost is below
{price}, the *price* of full planning. The full plan replaces it after {runs} runs, or once its runs have together cost
that price. The order of unsorted rows may change then.

A run counts its rows and the relationships that it is about to read. If they cost more than the price, it stops, and
the statement starts again with the full plan. The client gets no row before the draft has finished. EXPLAIN shows the
full plan, and PROFILE says if a draft ran or was stopped.

Only auto-commit reads of the present graph by unrestricted callers get a draft. They may consist of MATCH with single
hops, WHERE, WITH and RETURN, with comparisons, arithmetic and aggregates. A statement with SKIP or LIMIT gets none, so
that the pages of a result agree.

## When estimates prove wrong

A full plan's first run counts each operator's rows. If an estimate is off by more than a factor of {factor} for the
operator's actual input, the planner stores a correction for that subpattern or predicate. The statement is replanned
before its next run with the same values, at most {most} times. Other values and other statements keep their plans. If a
corrected plan proves slower, the earlier one returns. EXPLAIN lists the corrections.

Runs with fewer than {rows} rows are ignored. If a run takes more than {slow} and {slower} times as long as usual, the
next run with its values counts rows again. Cancelled and timed-out runs also give feedback, even without a result.
Writes and PROFILE give no feedback, and replanning never restarts a run.
"""

_READING = """
EXPLAIN VERBOSE shows the rejected alternatives as well as the chosen plan, without running the query:
"""

_AFTER_READING = """
- **Logical plan**: the query after rewriting. Rows start at `Argument` (one empty row) and flow upwards. Generated
  names begin with `_`.
- **Physical plan**: one numbered operator per line, with `estimated` rows and cumulative `cost`. Braces show how it
  reads relationships and which alternatives it uses. `CSR` reads neighbours from compressed sparse rows, `CSR
  degrees` reads only their number, and `bit frontier` is a breadth-first search.
- **Choices**: the rejected alternatives for each operator, with rows and costs, followed by the reason. `a scan ...
  (c)<-[r:T]-(b)` is a plan that starts by scanning `a` and ends with that step. Row counts differ if an alternative
  applies a predicate earlier.
- **Rules**: in firing order, with the plan lines removed (`-`) and added (`+`).
- **Facts** and **statistics**: the planner's assumptions and inputs. Check these first if a plan looks wrong.

`PROFILE VERBOSE` also runs the statement. The *q-error* is the ratio of estimated to actual rows, or its inverse if
that is larger. Operators with a q-error above 10 are marked `!` and listed at the end. Start with the lowest in the
tree, because those above inherit its error.

## How to switch a rule off

For tests and experiments, `Options.disabled_rules` accepts the names of rules, alternatives and vectorised kernels
(`kernel CONTAINS`). Such plans are not cached.

```python
import memoradb
from memoradb.memql.session import Options

with memoradb.open() as db:
    db.execute("UNWIND range(1, 5) AS i CREATE (:A {k: i})")
    query = "MATCH (a:A) RETURN a.k AS k ORDER BY k LIMIT 2"
    off = Options(disabled_rules=["order_by_limit_to_top"])
    print([row["k"] for row in db.execute(query)])
    print([row["k"] for row in db.execute(query, options=off)])
    print("Sort" in db.execute(f"EXPLAIN {query}", options=off).summary.plan)
```

```text
[1, 2]
[1, 2]
True
```

`memoradb.memql.rewrite.switches` lists all names. To add a rule, see [Contributing](../../CONTRIBUTING.md).
"""

_RULES = """
The {count} rules are tried at each node in this order. Their descriptions and plans use these terms:

| Term | Meaning |
|---|---|
| volatile | may give another value at each call, like `rand()` |
| `Fold` | counts the matches of a part of a pattern without listing them; unrelated to folding constants |
| `$0i` | a literal that became a parameter, here the first, an integer |
| `Project  + x AS y` | adds a column, and keeps the others |
| `length` | only the path's length is computed, and its variable holds that number, as in `_r1 <= 3` or `min(p)` |
| `bits` | a breadth-first search on bitsets, called `bit frontier` in VERBOSE |
| `_r2@hop_from`, `_r2@hop_to` | the two nodes of each hop of `_r2` |
| `; kept` | the join builds its hash table once, and reuses it for later input |
| `; nearest 1` | the join finds only so many matches of each row, starting at its first bound |
| `carried(x)` | a grouping key that the other keys determine, so it is not compared |
| `in waves` | a subquery that writes runs its rows together, and those that conflict in later waves |
| `together, or else in waves` | it first tries all rows at once with its SET items last, and falls back to waves |
| `row by row where elements are in r` | runs in batches, unless `r` holds nodes or relationships instead of maps |
"""

_ALTERNATIVES = """
A physical alternative is another way to execute part of a plan. Unlike a rule, it can be slower, so the planner uses
it only if its estimated cost is lower.

Not every child in a plan runs. The last child of `OrderedIndexScan` and of `FactorisedAggregation` is the ordinary
plan, kept as a fallback. A third child of `RangeJoin` continues from the nodes that an index finds.
A third child of `Merge` finds the candidates for a whole batch, in place of the second.
`SetChoice` runs one of its two children, depending on the degrees that it finds.
Without an alternative, the planner takes the next cheapest plan, which may differ in other ways: without
`expand_halves`, the example gets a `Fold` instead of a hash join.
"""
