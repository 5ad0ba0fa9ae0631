"""Decide how ordinary tables form a graph: their keys, the ends of relationships, and foreign keys.

It works on headers alone, so all formats of tables share it. A plain table's id space is named after its labels.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, field, replace
from difflib import get_close_matches
from typing import Any, Final

from memoradb.core.errors import ArgumentError, ConfigurationError

from ..files.file_groups import label_of
from ..hints import Use, Word, no_effect
from ..mapping.header import ENDS, Field, Header, Role, check_header, without_rereads
from ..mapping.plan import ColumnName, Settings
from ..values.annotations import is_annotated
from ..values.ids import ANY_SPACE
from ..values.names import plain_name, singulars, stem_of, words_of
from .drafts import ChosenEnd, Draft, creates_nodes, is_fallback
from .endpoint_names import named_pairs

ROW: Final = ":ROW"
"""The ``key`` that identifies nodes by their row, for a table in which no column is unique."""
NODE: Final = "Node"
"""The default label of the nodes that an edge list creates."""
PLACEHOLDER: Final = "LABEL"
"""Stands in a hint for a label that only the user knows."""
_USUAL_ENDS: Final = (("source", "target"), ("from", "to"), ("src", "dst"), ("start", "end"), ("subject", "object"))
USUAL_TYPES: Final = ("rel_type", "relationship", "relation", "predicate", "type", "TYPE")
_MISSPELT: Final = 0.75
"""The similarity from which a label may be a misspelling of another, as Flim is of Film."""


@dataclass(frozen=True, slots=True)
class Links:
    """The arguments of ``import_csv`` that decide the plan."""

    keys: Sequence[str] = ()
    sources: Sequence[str] = ()
    targets: Sequence[str] = ()
    foreign_keys: Sequence[str] = ()
    matched: Sequence[str] = ()
    undecided: Collection[str] = ()
    """The tables that were given neither as nodes nor as relationships, each by its first file."""
    creates_nodes: bool = field(default=False, kw_only=True)
    """Whether an endpoint whose label has no table gets its nodes. Tables that are queried in place cannot add any."""
    guesses: bool = field(default=False, kw_only=True)
    """Whether to make the links that the data shows clearly."""
    index: bool = field(default=False, kw_only=True)
    is_update: bool = field(default=False, kw_only=True)
    """Whether every table needs a key."""
    is_reviewed: bool = field(default=False, kw_only=True)
    """Whether the plan is only shown or saved, so that a longer search for doubtful links is worth its time."""
    settings: Settings = field(default_factory=Settings, kw_only=True)

    def identity(self) -> list[object]:
        """Return what these options add to the identity of an import."""
        given: list[object] = [self.keys, self.sources, self.targets, self.foreign_keys]
        return given if any(given) else []


def link(
    headers: Sequence[Draft[Any]],
    links: Links,
    note: Callable[[str], None],
    all_keyed: bool = False,
    tell: Callable[[str], None] = lambda _: None,
    lacks_key: Callable[[Draft], bool] = lambda _: False,
) -> list[str]:
    """Complete the headers in place, and return the labels whose nodes the endpoints create.

    With ``all_keyed``, even a table of nodes that nothing refers to gets a key. ``tell`` hears of each choice, and
    ``note`` of what else the user should know. ``lacks_key`` says whether a table's default key is unfit for its rows.

    Raises:
        ArgumentError, ConfigurationError: a header is invalid, or the options do not fit the files.
    """
    headers = without_rereads(headers)
    linker = _Linker(headers, links, note, tell)
    relationships = [h for h in headers if h.relationships]
    plain = [h for h in relationships if any(h.place(role) is None for role in ENDS)]
    if (links.sources or links.targets) and not plain:
        raise ConfigurationError(
            f"{Use('source')} and {Use('target')} are for files of relationships without :START_ID and :END_ID.",
            hint="No table has both of these columns." if links.undecided else None,
        )
    groups = list(dict.fromkeys((h.where, h.names) for h in plain))
    for header in relationships:
        for side, (role, given) in enumerate(zip(ENDS, (links.sources, links.targets), strict=True)):
            if (place := header.place(role)) is not None:
                linker.follow(header, place)
            elif len(given) == len(groups) and not any("=" in end for end in given):
                linker.choose_end(header, side, [given[groups.index((header.where, header.names))]])
            else:
                linker.choose_end(header, side, given)
        if header in plain and not header.names and header.place(Role.TYPE) is None:
            if name := next((name for name in USUAL_TYPES if name in header.columns), None):
                header.fields[header.columns.index(name)] = Field(name, Role.TYPE)
                tell(f"{header.where}: `{name}` is the type of the relationships")
            elif linker.has_edge_lists:
                header.names = (type_for(label_of(header.where)),)
                option = Use("relationships", ("TYPE", Word("FILE")))
                tell(f"{header.where}: the type is `{header.names[0]}` ({option} sets this)")
    if linker.unclear_spaces:
        raise unclear_ends(relationships, linker.unclear_spaces)
    way = (
        f"Name the columns of both endpoints with {Use('source')} and {Use('target')}, each as COLUMN or COLUMN:LABEL."
    )
    for header in headers:
        check_header(header, f"{way} If the first line is data, put a header line before it.")
    for side, (name, given) in enumerate((("source", links.sources), ("target", links.targets))):
        for end in given:
            if (side, end) not in linker.used_ends:
                note(no_effect(Use(name, end), "no table of relationships with that type or column is left for it"))
    if all_keyed:
        linker.use(ANY_SPACE)
    for header in filter(lacks_key, linker.only_referring(links.foreign_keys)):
        header.is_numbered = True
        name = header.fields[likely_key(header)].name
        option = Use("key")
        note(f"{header.where}: `{name}` does not identify every row, so each row is its own node ({option} sets this)")
    ends = [field for header in headers for field in header.fields]
    ends += map(linker.foreign_key, links.foreign_keys)
    return list(dict.fromkeys(end.space for end in ends if creates_nodes(end)))


class _Linker:
    """Resolves columns to id spaces. A plain table gets a key only when one is given or something refers to it."""

    def __init__(
        self, headers: Sequence[Draft], links: Links, note: Callable[[str], None], tell: Callable[[str], None]
    ) -> None:
        self._tell = tell
        nodes = [header for header in headers if not header.relationships]
        self._nodes, self._matched, self._note = nodes, links.matched, note
        self._creates_nodes = links.creates_nodes
        has_own_ids = nodes or links.matched or any(map(_declares_start, headers))
        self.has_edge_lists = links.creates_nodes and not has_own_ids
        """Whether all nodes come from the endpoints."""
        self.used_ends: set[tuple[int, str]] = set()
        """The side and the text of each option that has chosen an end."""
        self.unclear_spaces: list[str] = []
        """The spaces to which an end could refer, where the ids cannot tell because some are in the database."""
        self._spaces = list(dict.fromkeys((*(header.id_space for header in nodes), *links.matched)))
        for given in sorted(links.keys, key=lambda given: "=" not in given):
            label, _, column = given.rpartition("=")
            tables = (
                self._labelled(label) if label else [h for h in nodes if find_column(h, column) is not None] or nodes
            )
            without_key = [h for h in tables if h.key_place is None and not h.is_numbered]
            if not without_key:
                note(no_effect(Use("key", given), "the nodes have a key already, or there is no table of nodes"))
            for header in without_key:
                if column == ROW:
                    header.is_numbered = True
                else:
                    self._set_key(header, _require(header, column))

    def _set_key(self, header: Draft, place: int) -> None:
        self._tell(
            f"{header.where}: `{header.fields[place].name or place + 1}` identifies the nodes ({Use('key')} sets this)"
        )
        header.set_key(place)

    def only_referring(self, foreign_keys: Sequence[str]) -> list[Draft]:
        """Return the tables that need a key only as the start of their own foreign keys."""
        starts: set[str] = set()
        settled = {h.id_space for h in self._nodes if h.key_place is not None or h.is_numbered}
        settled.update(self._matched)
        for _, label, _, target in map(split_foreign_key, foreign_keys):
            starts.update(header.id_space for header in self._labelled(label))
            settled.update(h.id_space for h in self._nodes if target in (*h.names, h.id_space))
        return [header for header in self._nodes if header.id_space in starts - settled]

    def _labelled(self, label: str) -> list[Draft]:
        if found := [h for h in self._nodes if label in (*h.names, h.id_space)]:
            return found
        matching = Use("match", (label, Word(f"{label}.PROPERTY")))
        raise ArgumentError(
            f"No file of nodes has the label `{label}`.",
            hint=f"Add {Use('nodes', (label, Word('FILE')))}, or refer to existing nodes with {matching}.",
        )

    def use(self, space: str) -> str:
        """Give every table of a space a key, and return the space."""
        for header in self._nodes:
            if header.is_numbered:
                if space == header.id_space:
                    raise ConfigurationError(f"Nothing can refer to `{space}`, since its key is {ROW}.")
            elif space in (ANY_SPACE, header.id_space) and header.key_place is None:
                self._set_key(header, likely_key(header))
        return space

    def _with_label(self, end: ChosenEnd, label: str) -> ChosenEnd:
        """Let an endpoint refer to the nodes with a label, which are new if neither a table nor a match has it."""
        if label in self._spaces:
            return replace(end, space=self.use(label))
        labels = [name for header in self._nodes for name in header.names]
        # A column of labels may hold this one, and a pasted placeholder is a mistake.
        may_exist = label in labels or any(header.place(Role.LABEL) is not None for header in self._nodes)
        if may_exist or not self._creates_nodes or (label == PLACEHOLDER and self._spaces):
            return replace(end, space=self.use(self._labelled(label)[0].id_space))
        known = {name.lower(): name for name in (*labels, *self._matched)}
        for alike in get_close_matches(label.lower(), known, n=1, cutoff=_MISSPELT):
            self._note(
                f"warning: no table has the label `{label}`, so its nodes are new. Did you mean `{known[alike]}`?"
            )
        return replace(end, space=label, creates_nodes=True)

    def _named_by(self, column: str) -> set[str]:
        """Return the spaces whose label or key a column name such as ``customer_id`` contains."""
        name, stem = plain_name(column), re.sub(r"\d?(id|key|name)?\d?$", "", plain_name(column))
        labelled = {h.id_space for h in self._nodes if {stem, stem + "s"} & set(map(plain_name, _labels(h)))}
        keyed = {h.id_space for h in self._nodes if name != "id" and name == plain_name(h.fields[likely_key(h)].name)}
        return (labelled | {space for space in self._matched if plain_name(space) == stem} or keyed) if name else set()

    def _infer(self, header: Draft, end: Field) -> str:
        found = self._named_by(end.name) or set(self._spaces)
        if len(found) == 1:
            return self.use(found.pop())
        if not found:
            matching = Use("match", ("LABEL", Word("LABEL.PROPERTY")))
            raise ArgumentError(
                f"{header.where}: there are no nodes for `{end.name}` to refer to.",
                hint=f"Add {Use('nodes', ('LABEL', Word('FILE')))}, or refer to existing nodes with {matching}.",
            )
        if self._matched:
            self.unclear_spaces += sorted(found)
            return ANY_SPACE
        return self.use(ANY_SPACE)

    def follow(self, header: Draft, place: int) -> None:
        """Let an annotated end refer to plain tables, unless its space is declared elsewhere."""
        end = header.fields[place]
        declared = [*self._matched, *(h.id_space for h in self._nodes if h.place(Role.ID) is not None)]
        if self.has_edge_lists:
            header.fields[place] = ChosenEnd(end.name, end.role, space=end.space, creates_nodes=True)
        elif self._nodes and not end.space and not declared:
            header.fields[place] = replace(end, space=self._infer(header, end))
        elif end.space not in declared:
            self.use(end.space)

    def choose_end(self, header: Draft, side: int, options: Sequence[str]) -> None:
        """Make a column the start (side 0) or the end, as one of the options says or else by its name."""
        typed = [given for given in options if given.rpartition("=")[0] in header.names]
        if own := typed or [given for given in options if not given.rpartition("=")[0]]:
            ends = {given: split_end(header, given.rpartition("=")[2]) for given in own}
            chosen = next((given for given in own if find_column(header, ends[given][0]) is not None), own[0])
            self.used_ends.add((side, chosen))
            column, label = ends[chosen]
            place = _require(header, column)
        elif usual := self._usual_ends(header):
            place, label = usual[side], ""
        else:
            return
        end = ChosenEnd(header.fields[place].name, ENDS[side], is_fallback=not label)
        if label or self.has_edge_lists:
            end = self._with_label(end, label or NODE)
        else:
            end = replace(end, space=self._infer(header, end))
        header.fields[place] = end
        among = "" if end.space in ("", ANY_SPACE) else f", a node of `{end.space}`"
        self._tell(f"{header.where}: `{end.name}` is the {('start', 'end')[side]}{among}")

    def _usual_ends(self, header: Draft) -> Sequence[int]:
        referring = [i for i, one in enumerate(header.fields) if len(self._named_by(one.name)) == 1]
        return referring if len(referring) == 2 else default_ends(header)

    def foreign_key(self, given: str) -> ChosenEnd:
        """Give both sides of a foreign key their keys, and return its end."""
        _, label, column, target = split_foreign_key(given)
        tables = self._labelled(label)
        for header in tables:
            if not header.is_numbered:
                self.use(header.id_space)
        end = self._with_label(ChosenEnd(column, Role.END_ID), target)
        for header in tables:
            _require(header, column)
        return end


def _labels(header: Draft) -> list[str]:
    return list(filter(None, (*header.names, header.other_label)))


def _declares_start(header: Draft) -> bool:
    place = header.place(Role.START_ID)
    return place is not None and not is_fallback(header.fields[place])


def split_end(header: Draft, given: str) -> tuple[str, str]:
    """Split ``COLUMN[:LABEL]``. Both may contain colons, so the longest name of a column counts."""
    names = [one.name for one in header.fields if f"{given}:".startswith(f"{one.name}:")]
    column = max(names, key=len, default=given.partition(":")[0])
    return column, given[len(column) + 1 :]


def split_foreign_key(given: str) -> Sequence[str]:
    """Split ``TYPE=LABEL.COLUMN:LABEL``, or raise ``ConfigurationError``."""
    found = re.fullmatch(r"([^=]+)=([^.]+)\.(.+):([^:]+)", given)
    if found is None:
        raise ConfigurationError(f"{given!r} is not a foreign key; write TYPE=LABEL.COLUMN:LABEL.")
    return found.groups()


def named_ends(header: Draft) -> Sequence[int]:
    """Return the positions of two columns with names such as ``source`` and ``target``, if there are any."""
    names = [re.sub("node|id", "", plain_name(one.name)) for one in header.fields]
    return next(([names.index(name) for name in pair] for pair in _USUAL_ENDS if set(pair) <= set(names)), ())


def default_ends(header: Draft) -> Sequence[int]:
    """Return the endpoints that the column names suggest for a table that is known to hold relationships."""
    pairs = named_pairs([one.name for one in header.fields])
    return named_ends(header) or next((pair.places for pair in pairs if pair.is_explicit or 0 in pair.places), ())


def type_for(label: str) -> str:
    """Return the relationship type for a table's label: ``LivesIn`` gives ``LIVES_IN``."""
    return re.sub(r"(?<=[a-z\d])(?=[A-Z])", "_", label).upper()


def type_for_column(column: str, target: str) -> str:
    """Return the relationship type for a foreign key, from its column's name or else from the label it refers to.

    >>> type_for_column("customer_id", "Person"), type_for_column("ReportsTo", "Person")
    ('HAS_CUSTOMER', 'REPORTS_TO')
    """
    type = "_".join(stem_of(column) or words_of(target)).upper() or "LINK"
    return type if type.endswith(("_TO", "_BY", "_IN", "_OF", "_AT")) else f"HAS_{type}"


def likely_key(header: Draft) -> int:
    """Return the key, or else the column with a key's usual name, or else the first that is stored."""
    if (key := header.key_place) is not None:
        return key
    named = (find_column(header, name) for name in key_names(_labels(header)))
    stored = (i for i, one in enumerate(header.fields) if one.role is Role.PROPERTY)
    return next(i for i in (*named, *stored, 0) if i is not None)


def key_names(labels: Sequence[str]) -> list[str]:
    """Return the usual names of the key of some labels, the likeliest first. Compare them by ``plain_name``."""
    stems = ["", *labels, *(label.removesuffix("s") for label in labels), "node", "uu"]
    stems += (word for label in labels for word in sorted(singulars(label)))
    return [f"{stem}id" for stem in stems]


def find_column(header: Draft, column: str) -> int | None:
    """Find a column by its name, by a similar spelling, or by its one-based position."""
    free = [(i, one.name) for i, one in enumerate(header.fields) if one.role not in ENDS]
    found = [i for i, name in free if name == column] or [
        i for i, name in free if plain_name(name) == plain_name(column)
    ]
    return next(iter(found or [i for i, _ in free if str(i + 1) == column]), None)


def _require(header: Draft, column: str) -> int:
    place = find_column(header, column)
    if place is None:
        raise ArgumentError(f"{header.at}: there is no column `{column}`; found {header.shown}.")
    return place


def column_name(header: Header[Any], place: int) -> ColumnName:
    """Return how a plan names a column."""
    name = header.columns[place]
    return name if name and header.columns.count(name) == 1 else place + 1


def column_in_option(header: Header[Any], place: int) -> str:
    """Return a column's name, or its position if an option would split the name or a terminal would change it."""
    name = header.fields[place].name
    is_clear = name.isprintable() and not re.search("[=:]", name) and header.columns.count(name) < 2
    return name if is_clear else str(place + 1)


def end_option(role: Role, type: str, header: Header[Any], place: int, label: str) -> str:
    """Write the argument ``source`` or ``target`` for a column. The type and the label may be empty."""
    column = column_in_option(header, place)
    typed = f"{type}={column}" if type else column
    return str(Use("source" if role is Role.START_ID else "target", f"{typed}:{label}" if label else typed))


def unclear_ends(headers: Sequence[Header[Any]], spaces: Iterable[str]) -> ArgumentError:
    """Return the error that lists every file with an end of ``ANY_SPACE``, since these spaces share ids.

    The hint has a placeholder for each label: any that it named would be a guess, and might be pasted.
    """
    places: dict[str, None] = {}
    options: dict[str, None] = {}
    annotations: dict[str, None] = {}
    for header in headers:
        ends = [(place, header.fields[place]) for place in map(header.place, ENDS) if place is not None]
        if not (unclear := [f"`{header.columns[place]}`" for place, end in ends if end.space == ANY_SPACE]):
            continue
        places[f"{' and '.join(unclear)} of {header.where}"] = None
        for place, end in ends:
            label = PLACEHOLDER if end.space == ANY_SPACE else end.space
            if end.name and not is_annotated([header.columns[place]]):
                options[end_option(end.role, next(iter(header.names), ""), header, place, label)] = None
            elif end.space == ANY_SPACE:
                annotations[f":{end.role.value}(LABEL)"] = None
    ways = [f"write {' and '.join(annotations)} in the header"] if annotations else []
    if options:
        ways.append(f"add {' '.join(options)}")
    return ArgumentError(
        f"The ids in {', and in '.join(places)} could be those of {' or '.join(dict.fromkeys(spaces))}.",
        hint=f"With the right label in place of each LABEL, {', and '.join(ways)}",
    )
