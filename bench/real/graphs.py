"""Reads three public graphs into tables. docs/performance/running.md credits their authors."""

from __future__ import annotations

import csv
import re
import shutil
import subprocess
from pathlib import Path
from typing import Final

import pyarrow as pa

from bench.datasets import clone
from bench.parts import read_from_clone
from bench.public.graph import Tables

DEBIAN_RELEASE: Final = "bookworm"


def _records(data_set: str, path: str) -> list[dict[str, str]]:
    return list(csv.DictReader(read_from_clone(clone(data_set), path).decode().splitlines()))


def routes() -> Tables:
    """Return ``(:Airport {code, country, runways})-[:ROUTE {miles}]->(:Airport)``."""
    airports = [
        {
            "ID": int(row["~id"]),
            "code": row["code:string"],
            "country": row["country:string"],
            "runways": int(row["runways:int"]),
        }
        for row in _records("routes", "sample-data/air-routes-latest-nodes.csv")
        if row["~label"] == "airport"
    ]
    flights = [
        {"src": int(row["~from"]), "dst": int(row["~to"]), "miles": int(row["dist:int"])}
        for row in _records("routes", "sample-data/air-routes-latest-edges.csv")
        if row["~label"] == "route"
    ]
    nodes = {"Airport": pa.Table.from_pylist(airports)}
    return Tables(nodes, [("ROUTE", "Airport", "Airport", pa.Table.from_pylist(flights))])


def movies() -> Tables:
    """Return ``(:Viewer)-[:RATED {rating}]->(:Movie {title})-[:IN_GENRE]->(:Genre {name})``."""
    films, in_genre = [], []
    genres: dict[str, int] = {}
    for row in _records("movies", "movies.csv"):
        films.append({"ID": int(row["movieId"]), "title": row["title"]})
        for genre in row["genres"].split("|"):
            in_genre.append({"src": int(row["movieId"]), "dst": genres.setdefault(genre, len(genres))})
    ratings = [
        {"src": int(row["userId"]), "dst": int(row["movieId"]), "rating": float(row["rating"])}
        for row in _records("movies", "ratings.csv")
    ]
    nodes = {
        "Viewer": pa.table({"ID": sorted({rating["src"] for rating in ratings})}),
        "Movie": pa.Table.from_pylist(films),
        "Genre": pa.table({"ID": list(genres.values()), "name": list(genres)}),
    }
    edges = [
        ("RATED", "Viewer", "Movie", pa.Table.from_pylist(ratings)),
        ("IN_GENRE", "Movie", "Genre", pa.Table.from_pylist(in_genre)),
    ]
    return Tables(nodes, edges)


def package_index(file: str) -> str:
    """Return the text of a Packages file. Without a name, it is the one that this system's apt has downloaded."""
    if file:
        return Path(file).read_text("utf-8")
    if shutil.which("apt-get"):
        wanted = ("Identifier: Packages", f"Codename: {DEBIAN_RELEASE}", "Component: main")
        command = ["apt-get", "indextargets", "--format", "$(FILENAME)", *wanted]
        if found := subprocess.check_output(command, text=True).splitlines():
            return subprocess.check_output(["/usr/lib/apt/apt-helper", "cat-file", found[0]]).decode()
    raise SystemExit(
        f"apt has no list of Debian {DEBIAN_RELEASE}. Unpack dists/{DEBIAN_RELEASE}/main/binary-amd64/Packages.xz "
        "of a Debian mirror, and name it with PACKAGES=FILE."
    )


def debian(index: str) -> Tables:
    """Return ``(:Package {name, section, kilobytes})-[:DEPENDS_ON|RECOMMENDS]->(:Package)`` from a Packages file.

    Of alternatives only the first counts, and virtual packages are left out.
    """
    packages = {}
    for paragraph in index.strip().split("\n\n"):
        fields = dict(re.findall(r"(?m)^([\w-]+): (.*)", paragraph))
        packages[fields["Package"]] = fields
    ids = {name: number for number, name in enumerate(packages)}

    def relationships(*keys: str) -> pa.Table:
        rows = []
        for name, fields in packages.items():
            listed = ",".join(fields.get(key, "") for key in keys)
            targets = dict.fromkeys(re.findall(r"(?:^|,) *([\w.+-]+)", listed))
            rows += [{"src": ids[name], "dst": ids[target]} for target in targets if target in ids]
        return pa.Table.from_pylist(rows)

    nodes = [
        {"ID": ids[name], "name": name, "section": fields["Section"], "kilobytes": int(fields.get("Installed-Size", 0))}
        for name, fields in packages.items()
    ]
    edges = [
        ("DEPENDS_ON", "Package", "Package", relationships("Pre-Depends", "Depends")),
        ("RECOMMENDS", "Package", "Package", relationships("Recommends")),
    ]
    return Tables({"Package": pa.Table.from_pylist(nodes)}, edges)
