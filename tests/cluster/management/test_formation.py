"""Machines that start with ``--expect``: simulated under faults, and as real processes."""

import json
import random
import shutil
import subprocess
import sys
from contextlib import ExitStack
from dataclasses import dataclass
from itertools import count

import msgspec
import pytest

import memoradb
from memoradb.cluster.management.admission import Application
from memoradb.cluster.management.formation import Candidate, Formation, Found, Join, Wait
from memoradb.cluster.management.forming import _answering, _ask_all, form
from memoradb.core.errors import ConfigurationError, ForeignDirectory
from memoradb.server.peers.addresses import listen_at
from memoradb.server.peers.authority import Authority, founding_token, is_founded_with
from tests.campaigns import seeds
from tests.cli.command import memoradb as cli
from tests.ports import free_port
from tests.waiting import eventually


@dataclass
class Machine:
    seeds: tuple[str, ...]
    cluster: int = 0
    """On its disk."""
    candidate: Candidate | None = None
    process: object = None


class World:
    """Each step delivers one message, or writes one disk. The addresses ``b`` and ``B`` lead to one machine."""

    def __init__(self, seed, formation):
        self.chance, self.formation, self.numbers = random.Random(seed), formation, count(1)
        chance, names = self.chance, "abcde"[: self.chance.choice([3, 3, 4, 5])]
        self.expect, self.loss = chance.choice([2, 3]), chance.choice([0, 0.1])
        common = {*names, *chance.sample(names.upper(), chance.choice([0, 0, 1]))}
        lists, middle = [common], None
        if chance.random() < 0.4:  # two lists that have a machine in common
            middle = chance.randrange(1, len(names) - 1)
            lists = [set(names[: middle + 1]), set(names[middle:])]
        self.is_agreed = len(lists) == 1
        choose = lambda name: chance.choice([one for one in lists if name in one])  # noqa: E731
        self.machines = {name: Machine(tuple(sorted(choose(name)))) for name in names}
        # If all its seeds are wiped, a founder cannot know of members that have joined from the other list.
        self.spared = middle and self.machines[names[middle]]

    def ask(self, seed):
        other = self.machines[seed.lower()]
        if other.process is None or self.chance.random() < self.loss:
            return Wait()
        return Join(seed) if other.cluster else other.candidate or Wait()

    def run(self, machine):
        while not machine.cluster:
            machine.candidate = Candidate(str(next(self.numbers)), machine.seeds, self.expect)
            formation, decision = self.formation(machine.candidate), Wait()
            while isinstance(decision, Wait):
                answers = {}
                for seed in self.chance.sample(machine.seeds, len(machine.seeds)):
                    answers[seed] = self.ask(seed)
                    yield
                decision = formation.decide(answers)
            machine.candidate = None
            yield
            if isinstance(decision, Found):
                machine.cluster = next(self.numbers)
            elif isinstance(self.ask(decision.address), Join):
                admitted = self.machines[decision.address.lower()].cluster
                yield
                machine.cluster = admitted
        while True:
            yield

    def step(self, machine):
        machine.process = machine.process or self.run(machine)
        next(machine.process)
        assert len({one.cluster for one in self.machines.values()} - {0}) <= 1, "two clusters"

    def play(self):
        machines, chance = list(self.machines.values()), self.chance
        for _ in range(100):
            machine = chance.choice(machines)
            if chance.random() < (0.4 if machine.cluster else 0.05):
                machine.process = machine.candidate = None
                machine.cluster *= chance.random() < 0.3 or machine is self.spared
            for _ in range(chance.choice([1, 1, 2, 8])):
                self.step(machine)
        self.loss = 0
        for machine in machines * 60:
            self.step(machine)
        assert not self.is_agreed or all(machine.cluster for machine in machines), "no cluster"


@seeds(quick=200, soak=20_000)
def test_no_start_founds_two_clusters_and_equal_lists_found_one(seeds):
    for seed in seeds:
        World(seed, Formation).play()


class OneRound(Formation):
    def decide(self, answers):
        self._earlier = answers
        return super().decide(answers)


class AnyList(Formation):
    def decide(self, answers):
        agreeing = lambda one: msgspec.structs.replace(one, seeds=self.me.seeds)  # noqa: E731
        return super().decide({at: agreeing(one) if isinstance(one, Candidate) else one for at, one in answers.items()})


class SilenceAgrees(Formation):
    def decide(self, answers):
        made_up = lambda at: msgspec.structs.replace(self.me, run=at)  # noqa: E731
        return super().decide({at: made_up(at) if isinstance(one, Wait) else one for at, one in answers.items()})


@pytest.mark.parametrize("planted", [OneRound, AnyList, SilenceAgrees])
def test_the_campaign_finds_a_planted_bug(planted):
    with pytest.raises(AssertionError, match="two clusters"):  # noqa: PT012
        for seed in range(2_000):
            World(seed, planted).play()


def test_one_machine_under_two_names_counts_once_and_another_list_is_named():
    me, other = (Candidate(run, ("a:1", "b:1", "c:1"), 3) for run in "ab")
    formation = Formation(me)
    for _ in range(3):
        assert "only 2 of the 3" in formation.decide({"a:1": me, "b:1": other, "c:1": other}).reason
    answers = {"a:1": me, "b:1": other, "c:1": Candidate("c", ("c:1", "d:1"), 2)}
    assert "c:1 was started with --join c:1,d:1 --expect 2" in formation.decide(answers).reason


def test_only_a_candidate_with_the_same_token_is_believed():
    token, seeds = founding_token(), (f"127.0.0.1:{free_port()}",)
    me = Candidate("run", seeds, 1)
    with _answering(listen_at(seeds[0]), token, me):
        assert _ask_all(seeds, token) == {seeds[0]: me}
        assert "has another join token" in _ask_all(seeds, founding_token())[seeds[0]].reason
    assert "No member answers" in _ask_all(seeds, token)[seeds[0]].reason


def test_a_founding_token_opens_its_own_cluster_until_the_token_is_changed():
    token = founding_token()
    authority = Authority.create("cluster", token)
    assert authority.accepts(token) and authority.accepts(authority.token) and not authority.accepts(founding_token())
    assert not Authority.create("cluster").accepts(token) and not is_founded_with(b"no certificate", token)
    authority.salt = "changed"
    assert not authority.accepts(token) and authority.accepts(authority.token)


def test_forming_needs_enough_seeds_a_token_and_an_empty_directory(tmp_path):
    path, three = str(tmp_path / "data"), tuple(f"127.0.0.1:{free_port()}" for _ in range(3))
    with pytest.raises(ConfigurationError, match="needs 3 addresses"):
        form(path, Application(join=three[:2] * 2, token=founding_token()), 3, print)
    with pytest.raises(ConfigurationError, match="needs a join token"):
        form(path, Application(join=three), 3, print)
    memoradb.open(path).close()
    with pytest.raises(ForeignDirectory, match="holds a single database"):
        form(path, Application(join=three, token=founding_token()), 3, print)


@pytest.mark.skipif(sys.platform == "win32", reason="clusters do not run on Windows")
def test_three_processes_form_one_cluster_and_a_wiped_founder_joins_it(tmp_path):
    (tmp_path / "t").write_text(cli("cluster", "token", "--generate").output)
    join, ports = ",".join(f"127.0.0.1:{free_port()}" for _ in range(3)), [free_port() for _ in range(3)]

    def start(number):
        words = f"serve --data {number} --join {join} --expect 3 --token-file t --http-port 0 --mcp-port 0".split()
        with open(tmp_path / f"{number}.log", "w") as log:
            command = [sys.executable, "-m", "memoradb", *words, "--wire-port", str(ports[number])]
            process = stack.enter_context(subprocess.Popen(command, cwd=tmp_path, stdout=log, stderr=log))
        stack.callback(process.kill)
        return process

    def said(number):
        return (tmp_path / f"{number}.log").read_text()

    def serves(*numbers):
        eventually(lambda: all("Ctrl-C stops" in said(number) for number in numbers))
        found = cli("cluster", "status", "--json", "--url", f"memoradb://127.0.0.1:{ports[numbers[0]]}")
        return json.loads(found.output)

    with ExitStack() as stack:
        processes = [start(number) for number in range(3)]
        status = serves(0, 1, 2)
        assert [row["role"] for row in status["members"]].count("learner") == 0 and len(status["members"]) == 3
        (founder,) = [number for number in range(3) if "Founded" in said(number)]
        assert "has not joined" not in said(founder)
        with memoradb.connect(f"memoradb://127.0.0.1:{ports[founder]}") as client:
            client.execute("CREATE (:Note)")
        for number, is_wiped in ((founder - 1) % 3, False), (founder, True):
            processes[number].terminate()
            processes[number].wait()
            if is_wiped:
                shutil.rmtree(tmp_path / str(number))
            start(number)
            again = serves(number)
            assert again["cluster"] == status["cluster"] and (again["member"] == 4) == is_wiped
        with memoradb.connect(f"memoradb://127.0.0.1:{ports[founder]}", read="linearizable") as client:
            assert client.execute("MATCH (n:Note) RETURN count(n)").value() == 1
