"""The floor: every operation written directly in numpy.

This is not a database. Its arrays are built for these very queries, without transactions, nulls, parsing or planning,
so it shows how close an engine built on numpy could get.
"""

from __future__ import annotations

import operator
from pathlib import Path
from typing import Any

import numpy as np
import pyarrow.parquet as parquet

from . import Engine, Parameters, Rows

CHUNK = 1 << 16
"""Rows expanded at a time, few enough to stay in the CPU cache."""


class Adapter(Engine):
    """Columns and CSR adjacency in memory-mapped arrays, indexed by id. Ids start at 1; writes stay in memory."""

    version = f"numpy {np.__version__}"

    def load(self, data: Path) -> None:
        def column(file: str, name: str, dtype: Any = str) -> np.ndarray:
            values = parquet.read_table(f"{data}/{file}.parquet", columns=[name])[name].to_numpy().astype(dtype)
            return np.concatenate([np.zeros(1, values.dtype), values])

        def ends(file: str) -> list[np.ndarray]:
            return [side.to_numpy() for side in parquet.read_table(f"{data}/edges/{file}.parquet").columns]

        arrays = {
            "names": column("nodes/persons", "name"),
            "age": column("nodes/persons", "age", np.int8),
            "male": column("nodes/persons", "gender") == "male",
            "city": column("nodes/cities", "city"),
            "city_state": column("nodes/cities", "state"),
            "city_country": column("nodes/cities", "country"),
            "state": column("nodes/states", "state"),
            "state_country": column("nodes/states", "country"),
            "country": column("nodes/countries", "country"),
            "interest": np.char.lower(column("nodes/interests", "interest")),
            # These files have one relationship per source, in id order.
            "home": column("edges/lives_in", "to", np.int32),
            "city_state_id": column("edges/city_in", "to", np.int32),
            "state_country_id": column("edges/state_in", "to", np.int32),
        }
        arrays["words"], codes = np.unique(arrays["names"][1:], return_inverse=True)
        arrays["name_code"] = np.insert(codes, 0, 0).astype(np.int32)
        sources, targets = ends("follows")
        arrays["out_offsets"], arrays["targets"] = _csr(sources, targets, len(arrays["age"]))
        arrays["in_offsets"], arrays["sources"] = _csr(targets, sources, len(arrays["age"]))
        arrays["fan_offsets"], arrays["fans"] = _csr(*reversed(ends("has_interest")), len(arrays["interest"]))
        arrays["resident_offsets"], arrays["residents"] = _csr(*reversed(ends("lives_in")), len(arrays["city"]))
        for name, array in arrays.items():
            np.save(self.path / name, array)

    def open(self) -> None:
        for file in self.path.iterdir():
            setattr(self, file.stem, np.load(file, mmap_mode="r"))
        self.strings: list[str] | None = None
        self.slots: dict[int, int] | None = None
        self.new: dict[str, list[Any]] = {"id": [], "name": [], "gender": [], "age": []}
        self.new_edges: list[tuple[Any, Any]] = []

    def close(self) -> None:
        """Do nothing, since writes are not persisted."""

    def run(self, operation: str, values: Parameters, fresh: bool = False) -> Rows:
        return getattr(self, f"op_{operation}")(**values)

    def _words(self) -> list[str]:
        if self.strings is None:
            self.strings = self.words.tolist()
        return self.strings

    def _neighbours(self, frontier: np.ndarray) -> np.ndarray:
        """Return the concatenated out-neighbours of the given persons."""
        start, stop = self.out_offsets[frontier], self.out_offsets[frontier + 1]
        n = stop - start
        positions = np.repeat(start - np.concatenate(([0], np.cumsum(n)[:-1])), n) + np.arange(n.sum())
        return self.targets[positions]

    # --- lookups and traversals

    def op_point(self, id: int) -> Rows:
        return [(str(self.names[id]), int(self.age[id]))]

    def op_hop1(self, id: int) -> Rows:
        return [(v,) for v in self.targets[self.out_offsets[id] : self.out_offsets[id + 1]].tolist()]

    def op_hop2(self, id: int) -> Rows:
        return [(len(np.unique(self._neighbours(self.targets[self.out_offsets[id] : self.out_offsets[id + 1]]))),)]

    def op_var13(self, id: int) -> Rows:
        seen = np.zeros(len(self.age), bool)
        frontier = self.targets[self.out_offsets[id] : self.out_offsets[id + 1]]
        seen[frontier] = True
        for _ in range(2):
            mask = np.zeros(len(self.age), bool)
            mask[self._neighbours(frontier)] = True
            frontier = np.flatnonzero(mask)
            seen |= mask
        return [(int(seen.sum()),)]

    def op_sp(self, a: int, b: int) -> Rows:
        # Bidirectional search that always expands the smaller frontier.
        if a == b:
            return [(0,)]
        seen_a, seen_b = np.zeros(len(self.age), bool), np.zeros(len(self.age), bool)
        seen_a[a] = seen_b[b] = True
        frontier_a, frontier_b, length = np.array([a]), np.array([b]), 0
        while len(frontier_a) and len(frontier_b):
            length += 1
            if len(frontier_a) <= len(frontier_b):
                reached = self._neighbours(frontier_a)
                if seen_b[reached].any():
                    return [(length,)]
                reached = np.unique(reached)
                frontier_a = reached[~seen_a[reached]]
                seen_a[frontier_a] = True
            else:
                s, e = self.in_offsets[frontier_b], self.in_offsets[frontier_b + 1]
                reached = np.concatenate([self.sources[i:j] for i, j in zip(s, e, strict=True)])
                if seen_a[reached].any():
                    return [(length,)]
                reached = np.unique(reached)
                frontier_b = reached[~seen_b[reached]]
                seen_b[frontier_b] = True
        return []

    def op_tri(self, city: int) -> Rows:
        inside = np.zeros(len(self.age), bool)
        residents = self.residents[self.resident_offsets[city] : self.resident_offsets[city + 1]]
        inside[residents] = True
        out = {}
        for v in residents.tolist():
            persons = self.targets[self.out_offsets[v] : self.out_offsets[v + 1]]
            out[v] = persons[inside[persons]]
        n = 0
        for persons in out.values():
            for b in persons.tolist():
                n += len(np.intersect1d(out[b], persons, assume_unique=True))
        return [(n,)]

    # --- q1 to q9

    def op_q1(self) -> Rows:
        degrees = np.diff(self.in_offsets)
        top = np.argpartition(-degrees, 8)[:8]
        top = sorted(top.tolist(), key=lambda v: (-degrees[v], v))[:3]
        return [(v, str(self.names[v]), int(degrees[v])) for v in top]

    def op_q2(self) -> Rows:
        degrees = np.diff(self.in_offsets)
        v = int(degrees.argmax())
        c = self.home[v]
        return [
            (str(self.names[v]), int(degrees[v]), str(self.city[c]), str(self.city_state[c]), str(self.city_country[c]))
        ]

    def op_q3(self, country: str) -> Rows:
        k = int(np.flatnonzero(self.country == country)[0])
        n = np.bincount(self.home)
        s = np.bincount(self.home, weights=self.age)
        ok = np.flatnonzero((self.state_country_id[self.city_state_id[: len(n)]] == k) & (n > 0))
        rows = sorted((s[c] / n[c], str(self.city[c])) for c in ok)
        return [(c, float(a)) for a, c in rows[:5]]

    def op_q4(self, lo: int, hi: int) -> Rows:
        mask = (self.age >= lo) & (self.age <= hi)
        mask[0] = False
        n = np.bincount(self.state_country_id[self.city_state_id[self.home[mask]]], minlength=4)
        return sorted(((str(self.country[i]), int(n[i])) for i in range(1, 4)), key=lambda r: (-r[1], r[0]))

    def _fans_of(self, interest: str) -> np.ndarray:
        i = int(np.flatnonzero(self.interest == interest.lower())[0])
        return self.fans[self.fan_offsets[i] : self.fan_offsets[i + 1]]

    def op_q5(self, interest: str, gender: str, city: str, country: str) -> Rows:
        persons = self._fans_of(interest)
        persons = persons[self.male[persons] == (gender == "male")]
        c = np.flatnonzero((self.city == city) & (self.city_country == country))
        return [(int(np.isin(self.home[persons], c).sum()),)]

    def op_q6(self, interest: str, gender: str) -> Rows:
        persons = self._fans_of(interest)
        persons = persons[self.male[persons] == (gender == "male")]
        n = np.bincount(self.home[persons])
        rows = sorted((-int(n[c]), str(self.city[c]), str(self.city_country[c])) for c in np.flatnonzero(n))
        return [(-a, b, c) for a, b, c in rows[:5]]

    def op_q7(self, country: str, lo: int, hi: int, interest: str) -> Rows:
        persons = self._fans_of(interest)
        a = self.age[persons]
        s = self.city_state_id[self.home[persons[(a >= lo) & (a <= hi)]]]
        n = np.bincount(s[self.state_country[s] == country])
        rows = sorted((-int(n[i]), str(self.state[i])) for i in np.flatnonzero(n))
        return [(-rows[0][0], rows[0][1], country)]

    def op_q8(self) -> Rows:
        return [(int((np.diff(self.in_offsets) * np.diff(self.out_offsets)).sum()),)]

    def op_q9(self, age_1: int, age_2: int) -> Rows:
        running = np.concatenate(([0], np.cumsum(self.age[self.targets] > age_2)))
        hits = running[self.out_offsets[1:]] - running[self.out_offsets[:-1]]
        ok = self.age < age_1
        ok[0] = False
        return [(int((np.diff(self.in_offsets) * hits)[ok[: len(hits)]].sum()),)]

    # --- two hops

    def op_two_hop(self) -> Rows:
        return self.op_q8()

    def op_two_hop_ends(self, young: int, old: int) -> Rows:
        into = _sums(self.in_offsets, self.age.take(self.sources) < young)
        out = _sums(self.out_offsets, self.age.take(self.targets) > old)
        return [(int(np.dot(into, out)),)]

    def op_two_hop_grouped(self) -> Rows:
        ways = _sums(self.in_offsets, np.diff(self.in_offsets).take(self.sources))
        top = np.argpartition(-ways, 20)[:20].tolist()
        return sorted(((v, int(ways[v])) for v in top), key=lambda row: (-row[1], row[0]))[:10]

    def op_two_hop_flat(self) -> Rows:
        far, degrees = self.age.take(self.targets), np.diff(self.out_offsets)
        first_age = np.repeat(self.age, degrees[: len(self.age)])
        starts, lengths = self.out_offsets.take(self.targets).astype(np.int32), degrees.take(self.targets)
        ends = np.cumsum(lengths)
        count = begin = 0
        while begin < len(ends):
            done = int(ends[begin - 1]) if begin else 0
            stop = max(begin + 1, int(np.searchsorted(ends, done + CHUNK, "right")))
            n = lengths[begin:stop]
            shift = starts[begin:stop] - (ends[begin:stop] - n - done).astype(np.int32)
            edges = np.repeat(shift, n)
            edges += np.arange(len(edges), dtype=np.int32)
            count += int(np.count_nonzero(np.repeat(first_age[begin:stop], n) < far.take(edges)))
            begin = stop
        return [(count,)]

    # --- paths

    def op_paths13(self, id: int) -> Rows:
        found: Rows = []
        # A path is stored as its nodes and the positions of its relationships in ``targets``.
        nodes, edges = np.array([[id]]), np.zeros((1, 0), np.int64)
        for _ in range(3):
            ends = nodes[:, -1]
            start = self.out_offsets.take(ends)
            n = self.out_offsets.take(ends + 1) - start
            total = np.cumsum(n)
            edge = np.repeat(start - (total - n), n) + np.arange(total[-1] if len(total) else 0)
            owner = np.repeat(np.arange(len(nodes)), n)
            kept = ~(edges.take(owner, axis=0) == edge[:, None]).any(axis=1)
            owner, edge = owner.compress(kept), edge.compress(kept)
            nodes = np.concatenate([nodes.take(owner, axis=0), self.targets.take(edge)[:, None]], axis=1)
            edges = np.concatenate([edges.take(owner, axis=0), edge[:, None]], axis=1)
            found += [(path,) for path in map(tuple, nodes.tolist())]
        return found

    # --- scans

    def op_scan(self, age: int) -> Rows:
        ages = self.age[1:]
        ages = ages.compress(ages > age)
        return [(len(ages), float(ages.mean()))]

    def op_contains(self, part: str) -> Rows:
        hits = np.fromiter((part in word for word in self._words()), np.bool_)
        return [(int(np.count_nonzero(hits.take(self.name_code[1:]))),)]

    def op_top(self) -> Rows:
        # Dictionary codes sort like their strings.
        keys = (100 - self.age[1:].astype(np.int32)) * len(self.words) + self.name_code[1:]
        first = np.argpartition(keys, 10)[:10]
        first = first.take(np.argsort(keys.take(first))) + 1
        words = self._words()
        return [(int(self.age[v]), words[self.name_code[v]]) for v in first.tolist()]

    def op_group_by_name(self) -> Rows:
        counts = np.bincount(self.name_code[1:])
        keys = -counts * len(counts) + np.arange(len(counts))
        first = np.argpartition(keys, 10)[:10]
        first = first.take(np.argsort(keys.take(first)))
        words = self._words()
        return [(words[code], int(counts[code])) for code in first.tolist()]

    def op_columns(self) -> Rows:
        names = map(self._words().__getitem__, self.name_code[1:].tolist())
        return list(zip(range(1, len(self.age)), names, self.age[1:].tolist(), strict=True))

    # --- by key

    def op_one_match(self, rows: list[Parameters]) -> Rows:
        pairs = [np.fromiter(map(operator.itemgetter(side), rows), np.int64, len(rows)) for side in "ab"]
        known = [side[(side > 0) & (side < len(self.age))] for side in pairs]
        return [(len(known[0]), sum(int(self.age.take(side).sum(dtype=np.int64)) for side in known))]

    op_two_matches = op_one_match

    # --- writes

    def _slot_of(self) -> dict[int, int]:
        if self.slots is None:
            self.slots = {i: i for i in range(1, len(self.age))}
            self.age = np.array(self.age)
        return self.slots

    def op_batch_nodes(self, rows: list[Parameters]) -> Rows:
        slots = self._slot_of()
        top = len(slots) + 1
        ids = list(map(operator.itemgetter("id"), rows))
        slots.update(zip(ids, range(top, top + len(ids)), strict=True))
        for key, column in self.new.items():
            column += map(operator.itemgetter(key), rows)
        ages = np.fromiter(map(operator.itemgetter("age"), rows), np.int8, len(rows))
        self.age = np.concatenate([self.age, ages])
        return []

    def op_batch_edges(self, rows: list[Parameters]) -> Rows:
        find = self._slot_of().__getitem__
        ends = (np.fromiter((find(row[side]) for row in rows), np.int32, len(rows)) for side in "ab")
        self.new_edges.append(tuple(ends))
        return []

    def op_update1k(self, rows: list[Parameters]) -> Rows:
        find = self._slot_of().__getitem__
        slots = np.fromiter((find(row["id"]) for row in rows), np.int64, len(rows))
        self.age[slots] = np.fromiter(map(operator.itemgetter("age"), rows), np.int8, len(rows))
        return []

    def op_count_persons(self) -> Rows:
        return [(len(self.age) - 1,)]

    def op_count_follows(self) -> Rows:
        return [(len(self.targets) + sum(len(ends[0]) for ends in self.new_edges),)]

    def op_sum_age(self) -> Rows:
        return [(int(self.age[1:].sum(dtype=np.int64)),)]


def _csr(rows: np.ndarray, values: np.ndarray, size: int) -> tuple[np.ndarray, np.ndarray]:
    """Return the offsets and the sorted values of a CSR structure with ``size`` rows."""
    offsets = np.zeros(size + 1, np.int64)
    np.cumsum(np.bincount(rows, minlength=size), out=offsets[1:])
    return offsets, values[np.lexsort((values, rows))].astype(np.int32)


def _sums(offsets: Any, values: Any) -> Any:
    """Sum ``values`` within each CSR row."""
    running = np.zeros(len(values) + 1, np.int64)
    np.cumsum(values, out=running[1:])
    return np.diff(running.take(offsets))
