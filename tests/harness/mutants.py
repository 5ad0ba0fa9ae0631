"""Plant random bugs in the lines that have changed, conditions first, and list those that no test catches.

All mutants go into one copy of the checkout, each behind a switch (mutant schemata: Untch, Offutt and Harrold 1993).
This module chooses the mutants and ranks the test files for each; ``mutant_trials`` runs them. Only the likeliest tests
run, so a survivor may still be caught by a distant or long one. So may a mutant that acts only during an import.
"""

from __future__ import annotations

import argparse
import ast
import json
import math
import os
import random
import re
import shutil
import subprocess
import sys
from collections import Counter, defaultdict
from collections.abc import Iterator
from itertools import islice
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final, NamedTuple

from .folders import FURTHER, is_test_file, nearness
from .mutant_trials import FLAGS, PLAN, SWITCHES, Trial
from .mutating import mutant_at, sites_of
from .tree import GitError, files_in, git, tree_id

FILES_MAX: Final = 8
"""The number of test files that are ranked for one mutant."""
MUTANT_SECONDS: Final = 10
"""The default time to spend on the likeliest tests of one mutant, roughly."""
CONTEXT_LINES: Final = 16
"""The number of lines up to a mutant whose words choose among the tests of a file."""
BY_TABLE: Final = {
    "memql/rewrite/": ("tests/memql/rewrite/test_rules.py", "tests/memql/rewrite/test_each_rule.py"),
    "memql/optimize/": ("tests/memql/optimize/test_plans.py", "tests/memql/rewrite/test_rules.py"),
    "memql/functions/": ("tests/memql/functions/test_golden.py",),
    "memql/bind/": ("tests/memql/test_golden_errors.py",),
}
"""The test files of a folder whose cases are in golden files or tables, so that their own words say little."""
_NOT_COPIED: Final = shutil.ignore_patterns(".git", ".venv", "build", "dist", "node_modules", ".*cache")
_EXITS: Final = (ast.Return, ast.Raise, ast.Continue, ast.Break)


class Mutant(NamedTuple):
    """The replacement of one condition by a constant, or of one statement by another."""

    path: str
    old: ast.expr | ast.stmt
    new: ast.Constant | ast.stmt

    def describe(self, source: str) -> str:
        """Show the line and its change."""
        pairs = zip(ast.unparse(self.old).splitlines(), ast.unparse(self.new).splitlines(), strict=False)
        old, new = next((old, new) for old, new in pairs if old != new)
        return f"    {source.splitlines()[self.old.lineno - 1].strip()}\n    {old.strip()}  =>  {new.strip()}"


def changed_lines(root: Path, commits: str, tree: str, paths: list[str]) -> dict[str, set[int]]:
    """Return the lines of ``tree`` that were written since a commit, or in a range ``FIRST..LAST``, but no tests."""
    first, _, last = commits.partition("..")
    since_first, since_last = (_lines_since(root, commit, tree, paths) for commit in (first, last or tree))
    changed = {path: lines - since_last[path] for path, lines in since_first.items()}
    return {
        path: lines
        for path, lines in changed.items()
        if lines and path.endswith(".py") and not path.startswith("tests/")
    }


def _lines_since(root: Path, commit: str, tree: str, paths: list[str]) -> defaultdict[str, set[int]]:
    lines, path = defaultdict[str, set[int]](set), ""
    for line in git(root, "diff", "-U0", "--no-color", "--no-prefix", commit, tree, "--", *paths).split("\n"):
        if line.startswith("+++ "):
            path = line.removeprefix("+++ ")
        elif hunk := re.match(r"@@ \S+ \+(\d+)(?:,(\d+))? @@", line):
            start = int(hunk[1])
            lines[path].update(range(start, start + int(hunk[2] or 1)))
    return lines


def draw(sources: dict[str, str], lines: dict[str, set[int]], seed: int) -> Iterator[Mutant]:
    """Yield mutants of some lines of functions at random: first all of the conditions, then those of Cosmic Ray."""
    rng = random.Random(seed)
    conditions = []
    for path, source in sources.items():
        for statement in _in_functions(ast.parse(source).body):
            if not lines[path].isdisjoint(range(statement.lineno, (statement.end_lineno or 0) + 1)):
                found = _conditions(statement)
                conditions += [Mutant(path, old, new) for old, new in found if old.lineno in lines[path]]
    rng.shuffle(conditions)
    yield from conditions

    sites = [site for path, source in sources.items() for site in sites_of(path, source) if site.line in lines[path]]
    rng.shuffle(sites)
    for site in sites:
        if mutated := mutant_at(site, sources[site.path], rng):
            pairs = zip(_statements(sources[site.path]), _statements(mutated.source), strict=False)
            *_, innermost = ((old, new) for old, new in pairs if ast.dump(old) != ast.dump(new))
            yield Mutant(site.path, *innermost)


def _in_functions(statements: list[ast.stmt]) -> Iterator[ast.stmt]:
    for statement in statements:
        if isinstance(statement, ast.FunctionDef | ast.AsyncFunctionDef):
            yield from statement.body
        elif isinstance(statement, ast.ClassDef):
            yield from _in_functions(statement.body)


def _statements(source: str) -> list[ast.stmt]:
    return [node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.stmt)]


def _conditions(node: ast.AST) -> Iterator[tuple[ast.expr | ast.stmt, ast.Constant | ast.stmt]]:
    """Yield each operand of ``and`` or ``or``, each guard and each ``break``, with the replacement that drops it."""
    dropped: list[ast.expr] = []
    neutral = True
    match node:
        case ast.Assert():
            return
        case ast.Break():
            yield node, ast.Pass()
        case ast.BoolOp(operator, operands):
            dropped, neutral = operands, isinstance(operator, ast.And)
        case ast.If(test, [*_, last], []) if isinstance(last, _EXITS):
            dropped, neutral = [test], False
        case ast.comprehension(ifs=filters):
            dropped = filters
        case ast.match_case(guard=ast.expr() as guard):
            dropped = [guard]
    for condition in dropped:
        # Without its assignment the code would only fail on an unbound name, which says nothing about the tests.
        if not any(isinstance(part, ast.NamedExpr) for part in ast.walk(condition)):
            yield condition, ast.Constant(neutral)
    for child in ast.iter_child_nodes(node):
        yield from _conditions(child)


def with_switches(source: str, mutants: dict[int, Mutant], flags: Path) -> str:
    """Return a file's source with its numbered mutants, each of which acts only while its flag is on."""

    def place(node: ast.AST) -> tuple[object, ...]:
        return type(node), *(getattr(node, name, None) for name in node._attributes)

    by_place = defaultdict[tuple[object, ...], list[int]](list)
    for number, mutant in mutants.items():
        by_place[place(mutant.old)].append(number)

    class Switching(ast.NodeTransformer):
        def visit(self, node: ast.AST) -> ast.AST:
            numbers = by_place.get(place(node), ())
            node = self.generic_visit(node)
            for number in numbers:
                new, is_on = mutants[number].new, ast.parse(f"_mutant_is_on({number})", mode="eval").body
                if isinstance(new, ast.Constant):
                    noted = ast.Call(ast.Name("_mutant_note"), [ast.Constant(number), node, new], [])
                    node = ast.IfExp(is_on, new, noted)
                else:
                    node = ast.If(is_on, [new], [*ast.parse(f"_mutant_note({number})").body, node])
            return node

    module = ast.parse(source)
    Switching().visit(module)
    # The docstring and the imports from __future__ must stay first.
    start = next(at for at, node in enumerate(module.body) if not isinstance(node, ast.Expr | ast.ImportFrom))
    module.body[start:start] = ast.parse(SWITCHES.format(flags=str(flags))).body
    return ast.unparse(ast.fix_missing_locations(module))


def changed_together(root: Path, commits: str, tree: str) -> defaultdict[str, Counter[str]]:
    """Return for each file the test files that changed with it. A commit's weight of 1 is shared among its tests."""
    log = git(root, "log", "--format=%x00", "--name-only", commits if ".." in commits else f"{commits}..")
    uncommitted = git(root, "diff", "--name-only", "HEAD", tree)
    together = defaultdict[str, Counter[str]](Counter)
    for commit in (*log.split("\0"), uncommitted):
        paths = commit.split()
        tests = list(filter(is_test_file, paths))
        for path in paths:
            together[path].update({test: 1 / len(tests) for test in tests})
    return together


class Ranking:
    """Ranks test files by how likely they are to catch a mutant of a source file."""

    def __init__(self, tests: dict[str, str]) -> None:
        self._words = {test: _words_of(text) for test, text in tests.items()}
        files_with = Counter(word for words in self._words.values() for word in words)
        self._weights = {word: math.log(len(tests) / count) ** 2 for word, count in files_with.items()}
        """The inverse document frequency, squared: a word says the more, the fewer files have it."""

    def likeliest(self, path: str, source: str, together: Counter[str]) -> list[str]:
        """Return the best files by their place, their changes with the source, and the names that they share."""
        words = _words_of(f"{path} {source}")
        shared = {
            test: sum(self._weights[word] for word in words & own) / math.sqrt(len(own) + 100)
            for test, own in self._words.items()
        }
        most_shared = max(shared.values()) or 1
        further, by_table = _listed_for(path, FURTHER), _listed_for(path, BY_TABLE)

        def score(test: str) -> float:
            place = max(nearness(path, test), 2 * test.startswith(further))
            likeness = 1 if test in by_table else shared[test] / most_shared
            return place + 2 * min(together[test], 1) + 4 * likeness

        return sorted(shared, key=score, reverse=True)[:FILES_MAX]


def _listed_for(path: str, table: dict[str, tuple[str, ...]]) -> tuple[str, ...]:
    return tuple(place for prefix, places in table.items() if path.startswith(prefix) for place in places)


def _words_of(text: str) -> set[str]:
    """Return the names in a text, and their parts."""
    return {*re.findall(r"\w+", text.lower()), *re.findall(r"[a-z]+", text.lower())}


def try_mutants(root: Path, mutants: dict[int, Mutant], ranked: dict[str, list[str]], seconds: float) -> int:
    """Try mutants in a copy of the checkout, and print the outcomes. Return 1 if a mutant was not caught."""
    with TemporaryDirectory(ignore_cleanup_errors=True) as folder:  # a killed test may leave a server writing
        copy = shutil.copytree(root, Path(folder, "checkout"), symlinks=True, ignore=_NOT_COPIED)
        (copy / FLAGS).write_bytes(bytes(max(mutants) + 1))
        trials = []
        for path, files in ranked.items():
            source = (copy / path).read_text("utf-8")
            own = {number: mutant for number, mutant in mutants.items() if mutant.path == path}
            (copy / path).write_text(with_switches(source, own, copy / FLAGS), "utf-8")
            for number, mutant in own.items():
                line = mutant.old.lineno
                context = "\n".join(source.splitlines()[max(0, line - CONTEXT_LINES) : line + 1])
                trials.append(vars(Trial(number, f"{path}:{line}", mutant.describe(source), context, files)))
        (copy / PLAN).write_text(json.dumps({"seconds": seconds, "trials": trials}), "utf-8")

        search_path = os.pathsep.join(filter(None, [str(copy / "src"), os.environ.get("PYTHONPATH")]))
        environment = os.environ | {"PYTHONPATH": search_path, "OPENBLAS_NUM_THREADS": "1"}
        if sys.dont_write_bytecode:  # each fork would spend its mutant's time on compiling the same imports
            environment |= {"PYTHONDONTWRITEBYTECODE": "", "PYTHONPYCACHEPREFIX": f"{folder}/bytecode"}
        options = ["-p", "tests.harness.mutant_trials", "-p", "no:faulthandler", "--tb=no", f"--basetemp={folder}/tmp"]
        command = [sys.executable, "-m", "pytest", *options]
        # The outcomes come on the standard error, apart from what pytest says about the tests that mutants break.
        streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.DEVNULL, "stderr": sys.stdout}
        return subprocess.run(command, cwd=copy, env=environment, check=False, **streams).returncode


def main() -> int:
    """Run a sample. The status is 1 if a mutant was not caught."""
    parser = argparse.ArgumentParser(prog="python -m tests.harness.mutants", description=__doc__)
    parser.add_argument("commits", help="a commit, for all that has changed since, or a range FIRST..LAST")
    parser.add_argument("--only", default="", help="mutate only these files and folders, separated by commas")
    parser.add_argument("--count", type=int, default=60)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument(
        "--seconds", type=float, help=f"the time for one mutant: {MUTANT_SECONDS}, or no limit with --tests"
    )
    parser.add_argument("--numbers", type=int, nargs="+", help="try only these mutants of the seed again")
    parser.add_argument("--tests", nargs="+", help="run these test files instead of the likeliest")
    given = parser.parse_args()

    root = Path.cwd()
    try:
        tree = tree_id(root)
        lines = changed_lines(root, given.commits, tree, given.only.replace(",", " ").split())
        together = changed_together(root, given.commits, tree)
    except GitError as error:
        parser.error(str(error))
    sources = {path: (root / path).read_text("utf-8") for path in lines}
    drawn = enumerate(islice(draw(sources, lines, given.seed), given.count), 1)
    mutants = {number: mutant for number, mutant in drawn if given.numbers is None or number in given.numbers}
    if not mutants:
        parser.error("nothing that can be mutated has changed in these commits and paths")

    test_files = filter(is_test_file, files_in(root, tree))
    ranking = Ranking({test: (root / test).read_text("utf-8") for test in test_files})
    paths = sorted({mutant.path for mutant in mutants.values()})
    ranked = {path: given.tests or ranking.likeliest(path, sources[path], together[path]) for path in paths}
    print(f"Trying {len(mutants)} mutants of seed {given.seed}", flush=True)
    default_seconds = math.inf if given.tests else MUTANT_SECONDS
    return try_mutants(root, mutants, ranked, given.seconds or default_seconds)


if __name__ == "__main__":
    sys.exit(main())
