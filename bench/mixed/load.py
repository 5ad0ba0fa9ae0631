"""Closed loops of concurrent clients: each sends its next request when it has the answer to the last."""

from __future__ import annotations

import time
from collections.abc import Callable, Generator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, nullcontext
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain
from random import Random
from typing import NamedTuple

import numpy as np

from .servers import Connect, Meter, Server
from .workload import Client, Operation, Parameters

Choose = Callable[[Random], tuple[Operation, Parameters]]


class _Answer(NamedTuple):
    operation: Operation
    latency_ms: float
    error: Exception | None


@dataclass(eq=False)
class Load:
    """The clients of one server and protocol, and the totals of their runs."""

    server: Server
    connect: Connect
    clients: int
    choose: Choose
    rate: float | None = None
    """The requests a second of all clients together, at random intervals. Without it, clients do not pause."""
    choose_warm_up: Choose | None = None
    """The requests that warm up a connection, if those of ``choose`` would take too long."""
    answers: list[_Answer] = field(default_factory=list)
    processor_seconds: float = 0.0
    elapsed_seconds: float = 0.0

    def run(self, seconds: float, warm_up_seconds: float = 0.0, seed: int = 0, beside: Load | None = None) -> None:
        """Connect and warm up, and then add a run to the totals. Requests that have begun are awaited.

        The load ``beside`` runs at the same time, and the server's time for it counts in this load.
        """
        with (
            self._connected(seed) as start,
            nullcontext() if beside is None else beside._connected(seed) as start_other,
        ):
            if warm_up_seconds:
                choose = self.choose_warm_up or self.choose
                list(start(choose, time.perf_counter() + warm_up_seconds, self.server.warm_up_requests))
            meter, began = Meter(self.server.pid), time.perf_counter()
            answers = start(self.choose, began + seconds, 1)
            if beside is not None and start_other is not None:
                beside.answers += start_other(beside.choose, began + seconds, 1)
                beside.elapsed_seconds += time.perf_counter() - began
            self.answers += answers
            self.processor_seconds += meter.seconds()
            self.elapsed_seconds += time.perf_counter() - began
        if errors := self.errors:
            print(f"{self.server.name}: {len(errors)} requests have failed, the last with {errors[-1]!r}")

    @contextmanager
    def _connected(self, seed: int) -> Generator[Callable[[Choose, float, int], Iterator[_Answer]]]:
        """Yield a function that starts all clients, and returns an iterator that waits for their answers."""
        generators = [Random(f"{seed} {self.clients} {number}") for number in range(self.clients)]
        with ExitStack() as stack, ThreadPoolExecutor(self.clients) as pool:
            clients = [stack.enter_context(self.connect()) for _ in generators]

            def start(choose: Choose, end: float, requests_min: int) -> Iterator[_Answer]:
                loop = partial(self._loop, choose, end, requests_min)
                return chain.from_iterable(pool.map(loop, clients, generators))

            yield start

    def _loop(self, choose: Choose, end: float, requests_min: int, ask: Client, rng: Random) -> list[_Answer]:
        answers: list[_Answer] = []
        due = time.perf_counter()
        while len(answers) < requests_min or time.perf_counter() < end:
            if self.rate is not None:
                due += rng.expovariate(self.rate / self.clients)
                time.sleep(max(0, min(due, end) - time.perf_counter()))
                if due > end and answers:
                    break
            operation, parameters = choose(rng)
            began, failure = time.perf_counter(), None
            try:
                ask(operation, parameters)
            except Exception as error:  # each driver has its own errors
                failure = error
            answers.append(_Answer(operation, 1e3 * (time.perf_counter() - began), failure))
        return answers

    def only(self, *operations: Operation) -> Load:
        """Return the totals of some operations. The processor time stays that of all."""
        return replace(self, answers=[answer for answer in self.answers if answer.operation in operations])

    @property
    def latencies_ms(self) -> list[float]:
        return [answer.latency_ms for answer in self.answers]

    @property
    def errors(self) -> list[Exception]:
        return [answer.error for answer in self.answers if answer.error is not None]

    @property
    def succeeded(self) -> int:
        return len(self.answers) - len(self.errors)

    @property
    def processor_ms(self) -> float:
        """The server's processor time for a successful operation."""
        return 1e3 * self.processor_seconds / max(1, self.succeeded)

    @property
    def per_second(self) -> float:
        return self.succeeded / self.elapsed_seconds

    @property
    def mean_ms(self) -> float:
        return float(np.mean(self.latencies_ms))

    def percentile_ms(self, percent: int) -> float:
        """Return a percentile of the latencies, or 0 if a very brief run had no such request."""
        return float(np.percentile(self.latencies_ms or [0], percent))
