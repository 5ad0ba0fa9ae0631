"""Deterministic generator of the social graph that the query benchmarks run on.

Schema, cardinalities and degree distributions follow the public Kuzu/Ladybug "graph-benchmark" data set, but none of
its files is needed. A data set is a folder of Parquet files plus ``meta.json``, which holds counts and the ids that
queries start from. All values come from one random stream, so reordering any draw changes the data.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from datetime import date
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np
import pyarrow as pa
import pyarrow.parquet as parquet

from bench.parts import CACHE

FEMALE_NAMES = """Ada Alma Amara Anya Beatrix Bella Carla Celia Clara Dalia Daphne Edith Elena Elsa
Esme Faye Fiona Flora Gemma Greta Hana Hazel Helga Ida Imani Ines Iris Ivy Jana Jill Joan Juno
Kara Kira Lara Leila Lena Lila Lucia Mabel Maia Mara Mina Mira Nadia Naomi Nell Nina Nora Olga
Opal Paula Petra Pia Quinn Rana Rhea Rita Rosa Ruth Sadie Selma Sofia Stella Tamar Tara Thea Tina
Una Uma Vera Viola Wanda Willa Xenia Yara Yoko Zara Zelda Zoe""".split()
MALE_NAMES = """Abel Adam Alan Amir Anton Axel Basil Ben Boris Bruno Carl Cesar Clive Cyril Dario
Dean Denis Dylan Edgar Eli Emil Enzo Eric Felix Finn Frank Gabe Gavin Glen Hans Hector Hugo Ian
Igor Ivan Jack Jonas Jude Karl Keith Kurt Lars Leon Levi Louis Luca Marc Marco Max Milo Nathan
Neil Nico Noel Omar Oscar Otto Owen Pablo Paul Percy Peter Ralph Ravi Rene Rolf Rory Sam Saul
Sean Simon Stan Theo Tim Tobias Uri Victor Wade Walt Yusuf Zane""".split()
LAST_NAMES = """Abbott Adler Ames Archer Baker Barlow Becker Bishop Blake Bloom Booth Boyd Brandt Briggs
Burke Byrne Calder Carver Chan Chase Clarke Cole Conrad Cortez Cross Dalton Darby Dean Doyle Drake
Duarte Dunn Eaton Ellis Engel Farley Ferris Finch Fischer Flynn Forbes Foster Fox Frost Gallo Garner
Gibbs Gomez Grant Graves Hale Hardy Harper Hart Hayes Hobbs Holt Howe Hughes Ibarra Irwin Jain Jarvis
Joyce Kane Keller Kemp Khan Klein Knox Kraft Lane Lang Lopez Lowe Lynch Marsh Mason Mercer Meyer
Mills Moody Moreno Morse Nash Nolan Novak Nunez Oakes Olsen Ortiz Park Patel Pierce Poole Pratt Price
Quist Ramos Reed Reyes Rhodes Rivas Rowe Ruiz Salas Santos Shaw Silva Sloan Snow Soto Stark Stone
Stout Sutton Talbot Tran Tucker Vance Vega Voss Wagner Walsh Ward Weaver Webb Weiss West Wilde Wolfe
Wong Wyatt Yates York Young Zeller Ziegler""".split()
INTERESTS = """Photography;Golf;Fishing;Tennis;Swimming;Hiking;Cooking;Painting;Singing;Soccer;
Running;Cycling;Skiing;Snowboarding;Archery;Camping;Sailing;Museums;Bowling;Billiards;Music;Yoga;
Chess;Rowing;Wine Tasting;Kayaking;Fine Dining;Books;Theater;Paragliding;Video Games;Animation;
Poetry;Comics;Skydiving;Surfing;Scuba Diving;Astronomy;Horseback Riding;Rock Climbing;
Gardening""".replace("\n", "").split(";")
US_STATES = """Alabama;Alaska;Arizona;Arkansas;California;Colorado;Connecticut;Delaware;District of
 Columbia;Florida;Georgia;Hawaii;Idaho;Illinois;Indiana;Iowa;Kansas;Kentucky;Louisiana;Maine;Maryland;
Massachusetts;Michigan;Minnesota;Mississippi;Missouri;Montana;Nebraska;Nevada;New Hampshire;New Jersey;
New Mexico;New York;North Carolina;North Dakota;Ohio;Oklahoma;Oregon;Pennsylvania;
Rhode Island;South Carolina;South Dakota;Tennessee;Texas;Utah;Vermont;Virginia;Washington;West Virginia;
Wisconsin;Wyoming""".replace("\n", "").split(";")
CA_STATES = """Alberta;British Columbia;Manitoba;New Brunswick;Newfoundland and Labrador;Nova Scotia;
Nunavut;Ontario;Prince Edward Island;Quebec;Saskatchewan;Northwest Territories;Yukon""".replace("\n", "").split(";")
# Cities with more than a million people: the only ones that persons live in.
BIG_CITIES = {
    "United States": [
        ("New York", "New York"), ("Los Angeles", "California"), ("Chicago", "Illinois"),
        ("Miami", "Florida"), ("Dallas", "Texas"), ("Houston", "Texas"), ("Austin", "Texas"),
        ("San Antonio", "Texas"), ("Philadelphia", "Pennsylvania"), ("Pittsburgh", "Pennsylvania"),
        ("Atlanta", "Georgia"), ("Boston", "Massachusetts"), ("Phoenix", "Arizona"),
        ("San Francisco", "California"), ("San Diego", "California"), ("San Jose", "California"),
        ("Sacramento", "California"), ("Riverside", "California"), ("Seattle", "Washington"),
        ("Detroit", "Michigan"), ("Minneapolis", "Minnesota"), ("Tampa", "Florida"),
        ("Orlando", "Florida"), ("Jacksonville", "Florida"), ("Denver", "Colorado"),
        ("Baltimore", "Maryland"), ("Las Vegas", "Nevada"), ("Portland", "Oregon"),
        ("Saint Louis", "Missouri"), ("Kansas City", "Missouri"), ("Cleveland", "Ohio"),
        ("Cincinnati", "Ohio"), ("Columbus", "Ohio"), ("Indianapolis", "Indiana"),
        ("Charlotte", "North Carolina"), ("Raleigh", "North Carolina"), ("Milwaukee", "Wisconsin"),
        ("Virginia Beach", "Virginia"), ("Providence", "Rhode Island"), ("Nashville", "Tennessee"),
        ("Memphis", "Tennessee"), ("Salt Lake City", "Utah"), ("Brooklyn", "New York"),
        ("Queens", "New York"), ("Manhattan", "New York"), ("Bronx", "New York"),
        ("Washington", "District of Columbia"), ("Fort Worth", "Texas"), ("Tucson", "Arizona"),
        ("Oklahoma City", "Oklahoma"),
    ],
    "Canada": [("Toronto", "Ontario"), ("Montreal", "Quebec"), ("Vancouver", "British Columbia"),
               ("Calgary", "Alberta"), ("Ottawa", "Ontario")],
    "United Kingdom": [("London", "London, City of"), ("Birmingham", "Birmingham"),
                       ("Manchester", "Manchester")],
}  # fmt: skip
# (cities, states) per country, as in the public set: 7117 cities, 273 states.
SIZES = {"Canada": (427, 13), "United Kingdom": (1297, 209), "United States": (5393, 51)}
SYLLABLES = """al an ar bel bor bra cal car cor dal dor el en far fel gal gar hal har kel ken lan lor mar mel
mor nor or pel por ral ran ros sal sel sor tal tor ul van vel wal wes win yor""".split()
SUFFIXES = ["ton", "ville", "ford", "burg", "field", "wood", "ham", "port", "dale", "mouth", "bridge", "stead"]


Follows = tuple[np.ndarray, np.ndarray, np.ndarray]
"""Person ids: the sources and targets of all FOLLOWS relationships, and the hubs."""


class City(NamedTuple):
    city: str
    state: str
    country: str
    lat: float
    lon: float
    population: int


def follows(rng: np.random.Generator, persons: int) -> Follows:
    """Draw ten uniform relationships per person, and make 0.5 % of persons hubs that 0.5 to 5 % of all follow."""
    targets, sources = (rng.integers(1, persons + 1, 10 * persons) for _ in range(2))
    return with_hubs(rng, persons, sources, targets, persons // 200)


def with_hubs(rng: np.random.Generator, persons: int, sources: np.ndarray, targets: np.ndarray, count: int) -> Follows:
    """Add the followers of ``count`` hubs, then drop duplicates and self-loops."""
    hubs = np.sort(rng.choice(np.arange(1, persons + 1), count, replace=False))
    keys = [targets * (persons + 1) + sources]
    for hub in hubs.tolist():
        followers = rng.choice(persons, int(rng.integers(persons // 200, persons // 20)), replace=False) + 1
        keys.append(hub * (persons + 1) + followers)
    targets, sources = np.divmod(np.unique(np.concatenate(keys)), persons + 1)
    return sources[sources != targets], targets[sources != targets], hubs


def data_set(
    persons: int, name: str = "social", draw_follows: Callable[..., Follows] = follows
) -> tuple[Path, dict[str, Any]]:
    """Return the folder and the metadata of a data set, generating it on first use."""
    folder = CACHE / f"{name}-{persons}" / "data"
    meta = folder / "meta.json"
    if not meta.exists():
        meta.write_text(json.dumps(_generate(folder, persons, draw_follows), indent=1), "utf-8")
    return folder, json.loads(meta.read_text("utf-8"))


def _generate(folder: Path, persons: int, draw_follows: Callable[..., Follows]) -> dict[str, Any]:
    rng = np.random.default_rng(0)
    ids = np.arange(1, persons + 1)
    _write_persons(folder, rng, persons)
    cities = _write_places(folder, rng)
    big = [number for number, city in enumerate(cities, 1) if city.population >= 1_000_000]
    _write_edges(folder, "lives_in", ids, rng.choice(big, persons))
    has_interest = _write_interests(folder, rng, persons)
    sources, targets, hubs = draw_follows(rng, persons)
    _write_edges(folder, "follows", sources, targets)

    out_degrees, in_degrees = (np.bincount(ends, minlength=persons + 1) for ends in (sources, targets))
    shuffled = rng.permutation(ids)
    starts = shuffled[~np.isin(shuffled, hubs) & (out_degrees[shuffled] > 0)][:400].tolist()
    return {
        "persons": persons,
        "cities": len(cities),
        "states": sum(states for _, states in SIZES.values()),
        "countries": len(SIZES),
        "interests": len(INTERESTS),
        "follows": len(sources),
        "has_interest": has_interest,
        "lives_in": persons,
        "paths2": int((in_degrees * out_degrees).sum()),
        "vertices": starts,
        "pairs": [starts[i : i + 2] for i in range(0, 200, 2)],
        "big_cities": [{"id": i, "city": cities[i - 1].city, "country": cities[i - 1].country} for i in big],
    }


def _write_persons(folder: Path, rng: np.random.Generator, persons: int) -> None:
    female = np.arange(persons) < persons - persons // 2
    rng.shuffle(female)
    first_names = np.where(female, rng.choice(FEMALE_NAMES, persons), rng.choice(MALE_NAMES, persons))
    names = [f"{first} {last}" for first, last in zip(first_names, rng.choice(LAST_NAMES, persons), strict=True)]
    epoch = date(1970, 1, 1)
    birthdays = rng.integers(0, (date(2001, 1, 1) - epoch).days, persons)
    today = (date(2025, 1, 1) - epoch).days  # fixed, so that ages never change
    _write_nodes(
        folder,
        "persons",
        name=names,
        gender=np.where(female, "female", "male").tolist(),
        birthday=pa.array(birthdays.astype(np.int32)).cast(pa.date32()),
        age=(today - birthdays) // 365,
        isMarried=rng.random(persons) < 0.5,
    )


def _write_places(folder: Path, rng: np.random.Generator) -> list[City]:
    countries = sorted(SIZES)
    states: list[tuple[str, str]] = []
    cities: list[City] = []
    for country in countries:
        names = _state_names(rng, country)
        states += [(name, country) for name in sorted(names)]
        cities += _cities(rng, country, names)
    _write_nodes(folder, "countries", country=countries)
    _write_nodes(folder, "states", state=[name for name, _ in states], country=[country for _, country in states])
    columns = dict(zip(City._fields, zip(*cities, strict=True), strict=True))
    columns["population"] = pa.array(columns["population"], pa.int32())
    _write_nodes(folder, "cities", **columns)
    _write_edges(folder, "city_in", range(1, len(cities) + 1), [states.index((c.state, c.country)) + 1 for c in cities])
    _write_edges(folder, "state_in", range(1, len(states) + 1), [countries.index(country) + 1 for _, country in states])
    return cities


def _state_names(rng: np.random.Generator, country: str) -> list[str]:
    if real := {"United States": US_STATES, "Canada": CA_STATES}.get(country):
        return real
    names = sorted({state for _, state in BIG_CITIES[country]})
    while len(names) < SIZES[country][1]:
        name = "".join(rng.choice(SYLLABLES, 2)).capitalize() + "shire"
        if name not in names:
            names.append(name)
    return names


def _cities(rng: np.random.Generator, country: str, states: list[str]) -> list[City]:
    rows = [(state, name, int(rng.integers(1_000_000, 12_000_000))) for name, state in BIG_CITIES[country]]
    # Every state gets one small city; the others follow a skewed distribution.
    weights = rng.pareto(1.2, len(states)) + 0.2
    picks = rng.choice(len(states), SIZES[country][0] - len(rows), p=weights / weights.sum())
    for state in [*states, *(states[pick] for pick in picks[len(states) :])]:
        name = "".join(rng.choice(SYLLABLES, int(rng.integers(1, 3)))).capitalize() + str(rng.choice(SUFFIXES))
        rows.append((state, name, int(min(950_000, 5_000 * (1 + rng.pareto(1.1))))))
    return [
        City(name, state, country, round(rng.uniform(25, 60), 4), round(rng.uniform(-130, 2), 4), population)
        for state, name, population in sorted(rows, key=lambda row: row[:2])
    ]


def _write_interests(folder: Path, rng: np.random.Generator, persons: int) -> int:
    """Give each person one to four distinct interests, and return the number of relationships."""
    _write_nodes(folder, "interests", interest=sorted(INTERESTS))
    counts = rng.integers(1, 5, persons)
    candidates = np.argsort(rng.random((persons, len(INTERESTS))), axis=1)[:, :4] + 1
    sources, targets = np.repeat(np.arange(1, persons + 1), counts), candidates[np.arange(4) < counts[:, None]]
    order = np.lexsort((targets, sources))
    _write_edges(folder, "has_interest", sources[order], targets[order])
    return len(order)


def _write_nodes(folder: Path, file: str, **columns: Any) -> None:
    table = pa.table(columns)
    _write(folder / "nodes" / file, table.add_column(0, "id", pa.array(np.arange(1, len(table) + 1))))


def _write_edges(folder: Path, file: str, sources: Any, targets: Any) -> None:
    _write(folder / "edges" / file, pa.table({"from": pa.array(sources), "to": pa.array(targets)}))


def _write(path: Path, table: pa.Table) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    parquet.write_table(table, path.with_suffix(".parquet"), compression="zstd")
