"""The operations of ``memoradb memory import``. They are procedures but not tools."""

from __future__ import annotations

from typing import Annotated, Any

from msgspec import Struct

from memoradb.core.errors import ArgumentError
from memoradb.core.spaces import ALL, SpaceSet

from ..call import Call
from ..graph.erased import Erased, Identity
from ..graph.retention import too_old
from ..graph.spaces import written
from ..inputs import Item
from ..operation import operation
from ..text.secrets import Keep
from ..transfer.declarations import (
    Adopted,
    Document,
    Finished,
    Imported,
    Links,
    Marks,
    Match,
    Node,
    Origin,
    Paragraph,
    SourcePart,
)

From = Annotated[Origin | None, "The source that the memories belong to."]


@operation(writes=True, rearranges=True, is_internal=True)
def adopt(
    call: Call,
    documents: Annotated[list[Document], "The conversations or notes."],
    *,
    keep_secrets: Keep = False,
    source: From = None,
) -> Imported:
    """Store the items whose keys are new. Known memories are neither reinforced nor revived."""
    from ..transfer.importing import adopt_documents

    return adopt_documents(call, documents, source)


@operation(writes=False, is_internal=True)
def match_sources(
    call: Call, items: Annotated[list[tuple[str, Any, Any]], "The key, space and part of some items."]
) -> list[Match]:
    """List the sources, and count the items that each of them has."""
    from ..transfer.enlisting import matches

    return matches(call, items)


@operation(writes=True, is_internal=True)
def enlist(
    call: Call,
    source: Annotated[Origin, "The source."],
    keys: Annotated[list[str], "The keys of captured messages."],
    *,
    space: Annotated[str | None, "Their space."] = None,
    paths: Annotated[dict[str, Any] | None, "By key, the paths of their files in the source."] = None,
    models: Annotated[dict[str, Any] | None, "By key, the models that wrote the replies."] = None,
) -> Imported:
    """Make captured messages those of a source, and bring back those that were removed."""
    from ..transfer.enlisting import enlist_keys

    return enlist_keys(call, source, keys, space, paths or {}, models or {})


@operation(writes=True, rearranges=True, is_internal=True)
def finish_source(
    call: Call,
    id: Annotated[str, "The source that was imported."],
    aliases: Annotated[list[str], "Other ids that it has had."],
    parts: Annotated[dict[str, Any], "By `part`, the time of the revision of each document that was read whole."],
    keys: Annotated[list[str], "The keys that stay in all of them."],
    *,
    keys_by_part: Annotated[dict[str, Any] | None, "The further keys that stay in each."] = None,
) -> Finished:
    """End the memories that a source's documents have lost, wherever they were imported."""
    from ..transfer.enlisting import finish

    return finish(call, id, aliases, parts, set(keys), keys_by_part or {})


@operation(writes=False, is_internal=True)
def source_parts(call: Call, ids: Annotated[list[str], "The ids of some sources."]) -> list[SourcePart]:
    """List the documents of sources that can change, with the keys of their memories."""
    from ..transfer.paragraphs import parts_of

    return parts_of(call, set(ids))


@operation(writes=False, is_internal=True)
def paragraphs(
    call: Call,
    keys: Annotated[list[str], "The keys of imported items."],
    *,
    space: Annotated[str | None, "Their space."] = None,
) -> list[Paragraph]:
    """Read the paragraphs that a source has lost, so that an import can pair them with its new ones."""
    from ..transfer.held import key_in
    from ..transfer.paragraphs import read_paragraphs

    if call.is_by_model:  # it would get what was corrected
        raise ArgumentError("Only a person or a program can import notes again.")
    return read_paragraphs(call, (key_in(call, key, space) for key in keys))


class Among(Struct):
    """The result of ``erased_among``."""

    places: Annotated[list[int], "The positions of the erased items."]
    has_erased: Annotated[bool, "Whether the store has erased any memory."]


@operation(writes=False, is_internal=True)
def erased_among(call: Call, items: Annotated[list[Item], "Messages that are about to be captured."]) -> Among:
    """Find the messages that were erased, by their times or sessions."""
    if not (erased := Erased(call)):
        return Among([], False)
    return Among([place for place, identity in _identities(call, items).items() if erased.has(identity)], True)


class Aged(Struct):
    """The result of ``too_old_among``."""

    places: Annotated[list[int], "The positions of the messages that are too old."]


@operation(writes=False, is_internal=True)
def too_old_among(call: Call, items: Annotated[list[Item], "Whole turns that are about to be captured."]) -> Aged:
    """Find the messages that a rule of retention would delete at once."""
    return Aged(sorted(too_old(call, [{**item, "space": written(call, item.get("space"))} for item in items])))


class Beside(Struct):
    """The result of ``erased_beside``."""

    characters: Annotated[int, "The sum of the different lengths of the erased texts."]


@operation(writes=False, is_internal=True)
def erased_beside(call: Call, items: Annotated[list[Item], "Items with a session and without a time."]) -> Beside:
    """Measure what was erased in the sessions of some items."""
    return Beside(Erased(call).characters_beside(_identities(call, items).values()))


def _identities(call: Call, items: list[Item]) -> dict[int, Identity]:
    """Return the identities of the items in spaces that the caller may read, by position."""
    rights = call.context.caller.spaces
    spaced = ({"space": rights and rights.home, **{k: v for k, v in item.items() if v is not None}} for item in items)
    own = ((place, item) for place, item in enumerate(spaced) if not rights or item["space"] in rights.read)
    return {place: Identity.of_new(item) for place, item in own}


@operation(writes=False, is_internal=True)
def adopted(call: Call, *, space: Annotated[str | None, "Their space."] = None) -> list[Adopted]:
    """List the imported documents that can change."""
    from ..transfer.importing import adopted_documents

    return adopted_documents(call, rights.home if space is None and (rights := call.context.caller.spaces) else space)


@operation(writes=True, rearranges=True, is_internal=True)
def end_documents(
    call: Call,
    ids: Annotated[list[str], "The documents that were deleted."],
    *,
    keys: Annotated[list[str] | None, "Further keys of their memories, from earlier releases."] = None,
    missing: Annotated[list[str] | None, "Other documents whose files are gone, and so keep no memory current."] = None,
    space: Annotated[str | None, "Their space."] = None,
) -> Imported:
    """End the memories of imported documents, except those that were updated or that another document has too."""
    from ..transfer.importing import end_deleted

    return end_deleted(call, ids, keys or (), missing or (), written(call, space))


class Exported(Struct):
    """What an export says about a node in the place of the former texts of corrected memories."""

    node: Annotated[int, "The node's id."]
    errata: Annotated[str, "The value of its property `errata`."]


@operation(writes=False, is_internal=True)
def errata(
    call: Call,
    nodes: Annotated[list[int], "The ids of some nodes that are being exported."],
    *,
    spaces: Annotated[list[str] | None, "The spaces that are exported; by default all."] = None,
) -> list[Exported]:
    """Find which corrections must follow these texts in another store, and which of the texts no model may read."""
    from ..correcting.recording import errata_of

    _check_exporter(call)
    return [Exported(node, found.stored()) for node, found in errata_of(call, nodes, spaces)]


class Omissions(Struct):
    """The result of ``omissions``."""

    nodes: Annotated[list[int], "The ids of the nodes that are left out."]
    changes: Annotated[list[tuple[int, dict[str, Any]]], "The id and the new properties of some that stay."]
    marks: Annotated[list[Marks], "What keeps the left-out texts out of the store that imports the export."]


@operation(writes=False, is_internal=True)
def omissions(
    call: Call,
    *,
    spaces: Annotated[list[str] | None, "The spaces that are exported; by default all."] = None,
    with_hidden: Annotated[bool, "Whether the export has what was not to be kept."] = False,
) -> Omissions:
    """Find what an export leaves out because it was not to be kept."""
    from pyroaring import BitMap

    from memoradb.core.numeric.arrays import slots_of
    from memoradb.core.values import Element

    from ..retention.deleting import left_to_dependants
    from ..transfer.leaving_out import (
        marks_for,
        quoting_properties,
        unwanted_memories,
        with_authors,
        with_quoting_nodes,
    )

    _check_exporter(call)
    view = call.context.view
    memories = BitMap() if with_hidden else unwanted_memories(call)
    nodes = with_quoting_nodes(view, memories)
    changes = [*quoting_properties(view, memories), *map(tuple, left_to_dependants(call, memories))]
    changes = with_authors(call, changes)
    marks = marks_for(call, nodes, ALL if spaces is None else SpaceSet.of(spaces))
    return Omissions(view.ids(Element.NODE, slots_of(nodes)).tolist(), changes, list(marks))


def _check_exporter(call: Call) -> None:
    if call.is_by_model:
        raise ArgumentError("Only a person or a program can export memories.")


@operation(writes=True, rearranges=True, is_internal=True)
def restore_marks(call: Call, marks: Annotated[list[Marks], "Marks from `memoradb memory export`."]) -> Imported:
    """Keep out what an export has left out, and hide those of its hidden memories that the store has."""
    from ..transfer.restoring import add_marks

    return add_marks(call, marks)


@operation(writes=True, rearranges=True, is_internal=True)
def restore(
    call: Call,
    nodes: Annotated[list[Node], "Nodes from `memoradb memory export`."],
    links: Annotated[list[Links], "Relationships between nodes restored so far."],
    *,
    source: From = None,
) -> Imported:
    """Add the exported nodes and relationships that the store lacks, keeping their ids and any secrets.

    Memories that it has already get the export's newer corrections and its retractions.
    """
    from ..transfer.restoring import restore_links, restore_nodes

    counts = restore_nodes(call, nodes, links, source)
    restore_links(call, links)
    return counts
