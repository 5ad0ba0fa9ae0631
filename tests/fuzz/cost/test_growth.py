"""The judge of growth, with stopwatches whose costs are planted."""

import memoradb
from memoradb.fuzz.campaign import Settings
from memoradb.fuzz.cost import campaign, growth, history
from memoradb.fuzz.cost.stopwatch import LIMIT_MS, Stopwatch, Timing, Way
from memoradb.fuzz.script import read_script
from memoradb.fuzz.strategies.drawing import RandomDraw
from memoradb.fuzz.strategies.queries import Query


def constant(_):
    return 1


def linear(n):
    return n


def quadratic(n):
    return n * n


class Planted:
    """A stopwatch for a graph of the size ``n``, which is 1, 4 or 16. Each cost is a function of that, by statement."""

    def __init__(self, n, ms, peak, rows):
        self._n = n
        self._ms = ms
        self._peak = peak
        self._rows = rows

    def measure(self, way):
        ms = growth.FLOOR_MS * self._ms.get(way.query.text, constant)(self._n)
        return Timing(min(ms, LIMIT_MS), "rows", None, self._rows(self._n))

    def peak_bytes(self, way):
        return growth.FLOOR_BYTES * self._peak.get(way.query.text, constant)(self._n)


def excesses(ms=None, peak=None, rows=constant):
    stopwatches = [Planted(n, ms or {}, peak or {}, rows) for n in (1, 4, 16)]
    trial = growth.GrowthTrial({name: Query(name) for name in "ab"}, stopwatches)
    return [(excess.name, excess.resource) for excess in trial.excesses()]


def test_quadratic_time_or_memory_is_reported_and_linear_is_not():
    assert excesses(ms={"a": quadratic, "b": linear}) == [("a", "time")]
    assert excesses(ms={"a": linear}, peak={"b": quadratic}) == [("b", "memory")]
    assert not excesses(ms={"a": lambda n: 50 * n}, peak={"a": lambda n: 50 * n})


def test_a_statement_may_grow_like_its_result_or_its_best_spelling():
    assert not excesses(ms={"a": quadratic}, rows=quadratic)
    assert not excesses(ms={"a": quadratic, "b": quadratic})


def test_a_statement_that_would_be_stopped_is_judged_on_smaller_graphs():
    assert excesses(ms={"a": lambda n: 20 * n * n}) == [("a", "time")]


def test_a_suspect_that_is_quick_when_measured_again_is_no_finding():
    noise = [1, 5]
    assert not excesses(ms={"a": lambda n: n * noise.pop() if n == 16 else n}) and not noise


def test_each_read_has_the_answer_of_its_spelling_by_key():
    reads = {read.name: read for read in (history.draw_read(RandomDraw(str(seed))) for seed in range(150))}
    with memoradb.open(None) as db:
        for statement in history.statements(24):
            db.execute(statement)
        for read in reads.values():
            assert sorted(db.execute(read.text).rows) == sorted(db.execute(read.by_key).rows) != [], read.text


def test_the_stopwatch_sees_the_memory_that_a_read_holds():
    with memoradb.open(None) as db:
        small, large = (
            Stopwatch(db).peak_bytes(Way(Query(f"UNWIND range(1, {n}) AS i RETURN collect(i)[-1]")))
            for n in (10, 100_000)
        )
    assert large > small + 8 * 90_000


def test_the_campaign_saves_each_cause_once_as_a_script(monkeypatch, tmp_path):
    read = history.Read("a planted read", "MATCH (n:Last) RETURN n.id", "MATCH (b:Last) RETURN b.id")

    def peak_bytes(stopwatch, way):
        ((last,),) = stopwatch._database.execute(read.text).rows
        return growth.FLOOR_BYTES * last**2 if way.query.text == read.text else 0

    monkeypatch.setattr(Stopwatch, "peak_bytes", peak_bytes)
    monkeypatch.setattr(history, "draw_read", lambda _: read)
    monkeypatch.setattr(campaign, "GROWTH_EVERY", 2)
    report = campaign.cost(Settings(iterations=4, save_dir=tmp_path), 0.01, lambda: 0.0)
    assert report.grown == 2 and report.too_steep == {"memory of a planted read": 2}
    (path,) = tmp_path.iterdir()
    assert read_script(path).query.text == read.text
    assert all(statement in path.read_text("utf-8") for statement in history.statements(160))
