"""Closed loops of concurrent clients: each sends its next request when it has the answer to the last."""

from __future__ import annotations

import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from dataclasses import dataclass, field
from functools import partial
from random import Random

import numpy as np

from .servers import Connect, Meter, Server
from .workload import Client, Operation, Parameters

Choose = Callable[[Random], tuple[Operation, Parameters]]


@dataclass
class Load:
    """The clients of one server and protocol, and the totals of their runs."""

    server: Server
    connect: Connect
    clients: int
    choose: Choose
    latencies_ms: list[float] = field(default_factory=list)
    errors: list[Exception] = field(default_factory=list)
    processor_seconds: float = 0.0
    elapsed_seconds: float = 0.0

    def run(self, seconds: float, warm_up_seconds: float = 0.0, seed: int = 0) -> None:
        """Connect and warm up, and then add a run to the totals. Requests that have begun are awaited."""
        generators = [Random(f"{seed} {self.clients} {number}") for number in range(self.clients)]
        with ExitStack() as stack, ThreadPoolExecutor(self.clients) as pool:
            clients = [stack.enter_context(self.connect()) for _ in generators]
            if warm_up_seconds:
                warm_up = partial(self._loop, time.perf_counter() + warm_up_seconds, self.server.warm_up_requests)
                list(pool.map(warm_up, clients, generators))
            meter, began = Meter(self.server.pid), time.perf_counter()
            for latencies_ms, errors in pool.map(partial(self._loop, began + seconds, 1), clients, generators):
                self.latencies_ms += latencies_ms
                self.errors += errors
            self.processor_seconds += meter.seconds()
            self.elapsed_seconds += time.perf_counter() - began
        if self.errors:
            print(f"{self.server.name}: {len(self.errors)} requests have failed, the last with {self.errors[-1]!r}")

    def _loop(self, end: float, requests_min: int, ask: Client, rng: Random) -> tuple[list[float], list[Exception]]:
        latencies_ms, errors = [], []
        while len(latencies_ms) < requests_min or time.perf_counter() < end:
            request, began = self.choose(rng), time.perf_counter()
            try:
                ask(*request)
            except Exception as error:  # each driver has its own errors
                errors.append(error)
            latencies_ms.append(1e3 * (time.perf_counter() - began))
        return latencies_ms, errors

    @property
    def succeeded(self) -> int:
        return len(self.latencies_ms) - len(self.errors)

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
        return float(np.percentile(self.latencies_ms, percent))
