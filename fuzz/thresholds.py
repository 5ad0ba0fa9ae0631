"""Tiny values for the engine's size thresholds, so that small graphs reach the code for large ones.

A threshold chooses between two implementations or cuts work into pieces, so no result may depend on it. CockroachDB
calls these metamorphic constants. A campaign runs each seed inside ``for_seed``, and opens its databases there: a
structure that was built under one value may be invalid under another.

A finding's script lists the tiny thresholds that it needs, and ``memoradb fuzz replay`` applies them. An exception
lists them in a note of the same form. Pass these names to ``tiny`` in a regression test.
"""

import ast
import random
import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from functools import cache
from importlib import import_module
from importlib.util import resolve_name
from inspect import getfile
from pathlib import Path
from types import ModuleType

TINY = {
    "core.scalars.allocation.SHORT_LIST": 1,
    "core.scalars.allocation.SHORT_TEXT": 1,
    "core.numeric.array_sets.COMPARED_MAX": 0,
    "core.numeric.array_sets.SEARCHED_MAX": 2,
    "core.numeric.array_sets.TABLE_BYTES": 1,
    "core.numeric.arrays.COPIED_MAX": 2,
    "core.numeric.arrays.LONG_RUNS_ROWS_MIN": 2,
    "core.numeric.arrays.PACKED_MIN": 1,
    "core.concurrency.builds.DETACHED_ITEMS_MIN": 16,
    "core.columnar.columns.REPEATED_ROWS_MIN": 2,
    "core.columnar.columns.SHARED_ITEMS_MIN": 1,
    "core.columnar.columns._CONVERTED_MAX": 2,
    "core.columnar.columns._FEW_STRINGS": 1,
    "core.columnar.columns._LISTED_ITEMS": 2,
    "core.columnar.encoded_order.DECODED_MAX": 1,
    "core.columnar.encoded_order.PASSES_MAX": 1,
    "core.columnar.encoded_strings.ENCODED_MIN": 1,
    "core.limits.DELTA_EDGES_MAX": 2,
    "core.limits.EXPAND_ROWS_MAX": 64,
    "core.limits.GROUPING_ROWS_MIN": 2,
    "core.limits.SORT_RUN_ROWS": 8,
    "core.concurrency.pieces.CHARACTERS": 3,
    "core.concurrency.pieces.CHECKED_ITEMS": 2,
    "core.concurrency.pieces.ITEMS": 2,
    "core.temporal.arrays.ROWS_PER_ZONE": 0,
    "core.temporal.arrays.ROWS_PER_ZONE_DAY": 0,
    "core.temporal.components.TABLED_ROWS_MIN": 1,
    "memory.erasing.versions.PIECE_ROWS": 2,
    "memory.sync.records.PIECE_NODES": 2,
    "memql.aggregates.distinct.SORTED_MAX": 2,
    "memql.aggregates.sorted_set.RUNS_MAX": 2,
    "memql.aggregates.sorted_set.STEP_KEYS": 2,
    "memql.aggregates.statistics.KERNEL_VALUES_MIN": 1,
    "memql.compiled.runner.HOT_RUNS": 0,
    "memql.compiled.support.GATHERED_MIN": 2,
    "memql.compiled.support.ROWS_MAX": 6,
    "memql.exec.paths.common_neighbours.CELLS": 64,
    "memql.exec.paths.common_neighbours.SCANNED_MIN": 0,
    "memql.exec.paths.components.CYCLES_MANY": 1,
    "memql.exec.paths.connecting_relationships.CELLS": 64,
    "memql.exec.paths.connecting_relationships.HASHED_PAIRS_MIN": 6,
    "memql.exec.paths.connecting_relationships.HASHED_STEP": 2,
    "memql.exec.paths.connecting_relationships.SAMPLE_PAIRS": 2,
    "memql.exec.paths.connecting_relationships.SCAN_DEGREE": 0,
    "memql.exec.paths.connecting_relationships.TABLE_NS": 1,
    "memql.exec.paths.connecting_relationships.UNCOUNTED_MAX": 0,
    "memql.exec.paths.deep.DEPTH_MIN": 1,
    "memql.exec.paths.deep.FRONTIER_MAX": 3,
    "memql.exec.paths.deep.HUB_HOPS": 3,
    "memql.exec.paths.deep.LONG_HOPS": 3,
    "memql.exec.paths.deep.STRIDE_HOPS": 5,
    "memql.exec.paths.expand.FIRST_PART_MIN": 1,
    "memql.exec.paths.expand.REPEATS_FROM": 2,
    "memql.exec.paths.expand.WIDE_COLUMNS": 2,
    "memql.exec.paths.gathering.GROWN_ROWS_MAX": 4,
    "memql.exec.paths.groups.DENSE_SHARE": 40,
    "memql.exec.paths.groups.FIRST_SEARCHES": 2,
    "memql.exec.paths.groups.GROUP_BYTES": 600,
    "memql.exec.paths.groups.SAMPLED_KEYS_MAX": 64,
    "memql.exec.paths.groups.SPARE_NUMBERS": 1,
    "memql.exec.paths.groups.VISITS_PER_NODE": 0,
    "memql.exec.paths.intersect.SIEVE_CELLS": 64,
    "memql.exec.paths.intersect.SIEVE_NEIGHBOURS_MIN": 0,
    "memql.exec.paths.meeting.MEETING_HOPS_MAX": 1,
    "memql.exec.paths.neighbour_lists.STEP_NEIGHBOURS": 2,
    "memql.exec.paths.path_search.DISTANCES_MAX": 64,
    "memql.exec.paths.path_search.SHARED_COST": 0.1,
    "memql.exec.paths.trails.CHUNK_HOPS": 256,
    "memql.exec.paths.witnessed.LISTED_SEARCHES_MAX": 0,
    "memql.exec.paths.witnessed.LISTED_STEPS_MAX": 1,
    "memql.exec.paths.witnessed.REPEATED_SHARE": 1_000,
    "memql.exec.ranges.range_table.BLOCK_BITS": 1,
    "memql.exec.ranges.range_table.DENSE_RATIO": 0,
    "memql.exec.rows.coded_groups.ROWS_MIN": 2,
    "memql.exec.rows.hash_table.DENSE_FACTOR": 1,
    "memql.exec.rows.hash_table.DENSE_PLACES": 1,
    "memql.exec.rows.hash_table.RUN_ROWS": 2,
    "memql.exec.rows.merge_rows.WINDOW_BATCHES": 1,
    "memql.exec.rows.procedure.CALLS_MAX": 2,
    "memql.exec.rows.sorted_runs.FENCE_ROWS": 2,
    "memql.exec.rows.sorted_runs.LISTED_RUN_ROWS": 4,
    "memql.exec.rows.sorted_runs.MERGED_RUNS_MAX": 3,
    "memql.exec.rows.value_join.FEW_ROWS": 1,
    "memql.exec.rows.value_join.START_ROWS": 1,
    "memql.exec.runtime.materialise.ELEMENTS_MIN": 1,
    "memql.exec.runtime.materialise.PATHS_MIN": 1,
    "memql.exec.runtime.materialise.SHOWN_ROWS_MIN": 2,
    "memql.exec.runtime.materialise._COPIED_ITEMS": 2,
    "memql.exec.runtime.sparse_array.BYTES_PER_KEY": 1,
    "memql.exec.runtime.sparse_array.FREE_BYTES": -1_200,
    "memql.exec.runtime.sparse_array.RUN_RATIO": 2,
    "memql.exec.runtime.sparse_array.SORTED_SHARE": 1,
    "memql.exec.runtime.traversal.ROUND_NEIGHBOURS": 1,
    "memql.exec.scans.index_lookup.COMBINATIONS_MAX": 2,
    "memql.exec.scans.index_search.FIRST_KEYS": 1,
    "memql.exec.scans.index_search.FIRST_ROWS": 1,
    "memql.exec.scans.search_request.QUERIES_MAX": 2,
    "memql.exec.sets.algebra.KEPT_DEGREE_MIN": 3,
    "memql.exec.sets.evaluation.ANCHORS_MAX": 8,
    "memql.exec.sets.evaluation.SAVED_NS_MIN": -(10**18),
    "memql.exec.subqueries.memoize.NEW_SHARE_MAX": 1.0,
    "memql.exec.subqueries.output_slices.SLICE_ROWS": 2,
    "memql.exec.trees.factorised.RANGES": 2,
    "memql.exec.trees.factorised.RANGES_PER_ROW": 1,
    "memql.exec.trees.fold.SPARSE_SHARE": 1,
    "memql.exec.trees.message_passing.FEW_SHARE": 1,
    "memql.exec.trees.semijoin.SET_SHARE": 1,
    "memql.exec.writes.merge.SHARED_ROWS_MIN": 1,
    "memql.exec.writes.speculation.PROBE_ROWS": 4,
    "memql.exec.writes.speculation.RISK": 1_000,
    "memql.exec.writes.speculation.ROWS_MIN": 2,
    "memql.exec.writes.update.WRITE_ROWS": 2,
    "memql.exec.writes.waves.WAVE_ROWS_MIN": 1,
    "memql.kernels.compare.TRANSLATED_SHARE": 0,
    "memql.kernels.compile.CHECKED_ROWS": 2,
    "memql.kernels.group_numbers._UPGRADE_GROUPS_MAX": 2,
    "memql.kernels.grouping.ENCODED_SORT_MIN": 1,
    "memql.kernels.grouping.RANGES_MIN": 2,
    "memql.kernels.grouping.RANGES_PER_ROW": 1,
    "memql.kernels.grouping.RANGE_ROWS_MIN": 1,
    "memql.kernels.grouping.SORTED_PLAINLY": 2,
    "memql.kernels.integer_table.FIRST_MAX": 2,
    "memql.kernels.lists.PIECE_MIN": 1,
    "memql.kernels.lists._RAGGED_MAX": 4,
    "memql.kernels.long_texts.PIECE_CHARACTERS": 8,
    "memql.kernels.long_texts.SCREENED_MIN": 1,
    "memql.kernels.membership._COMPARISONS_MIN": 1,
    "memql.kernels.membership._SET_MAX": 2,
    "memql.kernels.per_string.FEW_ROWS": 1,
    "memql.kernels.per_string.FEW_STRINGS": 1,
    "memql.kernels.per_string.RUN_STRINGS": 2,
    "memql.kernels.score_bounds.NUMBERS_MIN": 1,
    "memql.kernels.string_sort.WANTED_SHARE": 1,
    "memql.kernels.strings._BLOCK": 2,
    "memql.kernels.vector_matrices.GATHERED_NUMBERS": 32,
    "memql.kernels.vector_matrices.SPAN_RATIO_MAX": 1,
    "memql.optimize.feedback.ROWS_MIN": 1,
    "memql.optimize.outer_join.SAVED_NS_MIN": 0.0,
    "memql.optimize.patterns.bitsets.FEW": 1,
    "memql.optimize.patterns.lookups.RARE_NODES_MIN": 1,
    "memql.optimize.patterns.lookups.RARE_RATIO": 1,
    "memql.optimize.patterns.or_shares.KEPT_SHARE_MAX": 1.0,
    "memql.optimize.patterns.planner.PAIRS_MAX": 3,
    "memql.optimize.patterns.ranges.PAIRS_MIN": 0,
    "memql.optimize.physical.CARRIED_NS_MIN": 0.0,
    "memql.optimize.physical.EAGER_NS_MIN": 0.0,
    "memql.optimize.search_start.SMALLER_RATIO": 1,
    "memql.optimize.sets.planning.FURTHER_HOPS_NS_MIN": 0.0,
    "memql.optimize.sets.sites.HUB_DEGREE_MIN": 0,
    "memql.optimize.shared_hops.ROWS_PER_VALUE_MIN": 0.0,
    "memql.optimize.shared_hops.WORK_RATIO_MIN": 0.0,
    "memql.optimize.sharing.MARGIN": 0.0,
    "memql.optimize.sharing.WORK_NS_MIN": 0.0,
    "memql.optimize.subtracting.MARGIN": 0.001,
    "memql.optimize.subtracting.SAVED_NS_MIN": -1e12,
    "storage.changeset.codec.PUT_ROWS_MAX": 2,
    "storage.checkpoint.adjacency.BUNDLE_TYPES": 2,
    "storage.checkpoint.adjacency.RARE_MAX": 2,
    "storage.graph.adjacency.EARLY_FOLD_MIN": 1,
    "storage.graph.adjacency.FEW_EDGES": 1,
    "storage.graph.adjacency.FEW_SOURCES": 1,
    "storage.graph.bitmaps.LOOKUPS_MAX": 1,
    "storage.graph.chains.LOOKUPS_MAX": 0,
    "storage.graph.combined.BUILD_EDGES_MIN": 1,
    "storage.graph.csr.DENSE_ROWS_MAX": 1,
    "storage.graph.csr.FOLD_EDGES": 2,
    "storage.graph.csr.SKIPPED_ROWS_MIN": 2,
    "storage.graph.deletions.DELETIONS_KEPT": 2,
    "storage.graph.delta.FEW": 1,
    "storage.graph.delta.ROUNDS_MIN": 1,
    "storage.graph.delta.ROUND_EDGES": 1,
    "storage.graph.delta.SINGLY_MAX": 1,
    "storage.graph.row_gather.COMPILED_MIN": 1,
    "storage.graph.sparse_csr.RANGE_ROWS_MAX": 1,
    "storage.graph.sums.MANY": 2,
    "storage.graph.sums.PART_EDGES": 2,
    "storage.graph.runs.LEVEL_RATIO": 2,
    "storage.graph.runs.LEVEL_RUNS_MIN": 1,
    "storage.index.frozen.FROZEN_ROWS_MIN": 2,
    "storage.index.frozen.RESORTED_PART": 1,
    "storage.index.frozen.TOGETHER_MIN": 1,
    "storage.index.point_index.FRESH_POINTS_MIN": 1,
    "storage.index.point_index.SEGMENT_POINTS_MAX": 8,
    "storage.index.point_index.STRIP_SIDE": 1,
    "storage.index.postings.FRESH_PART": 1,
    "storage.index.postings.LISTED_MAX": 1,
    "storage.index.range_index.GONE_MIN": 1,
    "storage.index.range_index.GROUP_ROWS_MIN": 2,
    "storage.index.segments.SEGMENT_ROWS_MAX": 8,
    "storage.index.segments.SEGMENT_ROWS_MIN": 2,
    "storage.index.segments.STEP_BYTES": 64,
    "storage.index.slot_rows.PAGE_BITS": 1,
    "storage.index.sorted_keys.BLOCK_KEYS": 1,
    "storage.index.stored_runs.STORED_RUN_ROWS_MIN": 2,
    "storage.index.text_index.GRAMS_PER_STRING": 0,
    "storage.index.text_index.SEGMENT_LETTERS_MIN": 8,
    "storage.index.trigrams.LETTERS_MAX": 30,
    "storage.index.upkeep.TOGETHER_MIN": 1,
    "storage.overlay.overlay.LIFTED_MIN": 1,
    "storage.overlay.patches.UNSORTED_PARTS_MAX": 2,
    "storage.overlay.read_set.RUN_ROWS_MIN": 2,
    "storage.overlay.resolve.COMPARED_MAX": 3,
    "storage.overlay.resolve.COMPARED_SINGLY_MAX": 1,
    "storage.overlay.resolve.VECTORS_COMPARED_MAX": 2,
    "storage.properties.blocks.BLOCK_ROWS_MIN": 1,
    "storage.properties.blocks.CELLS_PER_SEARCH": 1,
    "storage.properties.blocks.LOOKED_UP_MAX": 1,
    "storage.properties.dictionary.COPIED_MIN": 1,
    "storage.properties.key_index.BLOCK_BITS": 1,
    "storage.properties.key_index.COMMON_OWNERS": 2,
    "storage.properties.key_index.DIRECT_KEYS": 0,
    "storage.properties.layout.FREE_ROWS": 1,
    "storage.properties.layout.SPREAD": 1,
    "storage.properties.list_writer.STEP_ROWS": 3,
    "storage.properties.overwrites.TAIL_MIN": 1,
    "storage.properties.pieces.BULK_BYTES": 64,
    "storage.properties.pieces.FILE_BYTES": 2_048,
    "storage.properties.pieces.PIECE_BYTES": 512,
    "storage.properties.row_map.RECENT_MAX": 2,
    "storage.properties.string_hashes.RUN_STRINGS_MAX": 64,
    "storage.properties.string_hashes.RUN_STRINGS_MIN": 2,
    "storage.properties.string_order.SEARCHED_SHARE": 1,
    "storage.properties.values.DISTINCT_MIN": 2,
    "storage.properties.values.MISFIT_SEARCH_MIN": 1,
    "storage.properties.values.RUN_MIN": 2,
    "storage.properties.values.STEP_ROWS": 2,
    "storage.store.apply.DELETED_IN_SET_MAX": 1,
    "storage.store.apply.ENDS_ONE_BY_ONE": 1,
    "storage.store.apply.PUT_TOGETHER_MIN": 1,
    "storage.store.constraints.PIECE_ROWS": 2,
    "storage.store.constraints.SORTED_PART": 1,
    "storage.store.facts.LOOP_PART": 2,
    "storage.store.label_reads.LABELS_AT_ONCE_MIN": 1,
    "storage.store.neighbour_reads.CACHED_DEGREE_MIN": 1,
    "storage.store.pinned.MASK_SLOTS_PER_LOOKUP": 1,
    "storage.store.pinned_dict.PAGE_NAMES": 2,
    "storage.store.prepared.ROWS_MIN": 2,
    "storage.text.letters.BLOCK_LETTERS": 16,
    "storage.text.letters.BLOCK_WORDS": 3,
    "storage.text.rows.STORED_ROWS": 32,
    "storage.text.segment.OPEN_SIZE": 4,
    "storage.text.segment.SIZE_MAX": 40,
    "storage.text.stream.REWRITTEN_SIZE_MAX": 10,
    "storage.text.written.CONTINUED_WORDS_MAX": 4,
    "storage.text.written.STEP_ROWS": 3,
    "storage.text.written.STEP_TERMS": 8,
    "storage.vector.probe.MULTIPLIED_ROWS_MIN": 1,
    "storage.vector.scoring.PAIRS_MAX": 4,
    "storage.vector.shortlist.TIED_ROWS_MAX": 1,
    "storage.view.LISTED_TYPES_MAX": 2,
    "storage.store.names.LISTED_MAX": 2,
    "storage.text.corpus.SUBTRACTED_MAX": 1,
    "core.columnar.list_columns.ITEMS_MAX": 3,
    "core.columnar.list_columns.TYPED_ROWS_MIN": 1,
    "storage.properties.items.RUNS_SOUGHT_MIN": 1,
    "storage.properties.items.RUN_ITEMS_MIN": 1,
    "storage.properties.list_form.ITEMS_FREE": 4,
    "storage.properties.list_form.ITEMS_MEAN_MAX": 2,
    "storage.properties.values.LISTS_GATHERED_MIN": 1,
    "memql.kernels.per_value.ROWS_PER_VALUE_MIN": 1,
    "memql.kernels.per_value.ENTRIES_PER_ROW_MAX": 1,
    "memql.kernels.per_value.MEMORY_SHARE": 1 << 23,
    "storage.properties.list_form.SIDE_ITEMS_MIN": 1,
    "core.columnar.columns._GATHERED_STRINGS_MIN": 0,
    "memql.kernels.ragged.SPARSE_SHARE": 1,
    "memql.optimize.drafts.NODES_MIN": 1,
    "memql.kernels.wide_keys.ITEMS_MAX": 12,
    "memql.exec.paths.any_path.REPEATED_SHARE": 1_000,
    "memql.exec.paths.any_path.STRIDE_WALKS_PER_END": 0,
    "memql.exec.paths.any_path.SPARE_WALKS": 0,
    "memql.exec.ranges.expansion_join.REUSE_MIN": 0,
    "memql.exec.ranges.expansion_join.EXPANDED_MIN": 0,
}
"""The tiny value of each threshold, by the module that defines it.

A copy that is made on import, such as a default argument, keeps its value. ``KERNEL_ROWS_MIN`` has only such a copy,
which the option ``kernels="always"`` overrides.
"""

FOR_SETS = (
    "memql.exec.sets.algebra.KEPT_DEGREE_MIN",
    "memql.exec.sets.evaluation.SAVED_NS_MIN",
    "memql.optimize.sets.planning.FURTHER_HOPS_NS_MIN",
    "memql.optimize.sets.sites.HUB_DEGREE_MIN",
    "storage.store.neighbour_reads.CACHED_DEGREE_MIN",
)
"""With all of these tiny, a small graph has hubs whose bitmaps are cached, and plans that use them always win."""

SECTION = "tiny thresholds"
"""The title of their section in a script."""

_HEADING = f"// --- {SECTION}\n"


def subset(seed: int) -> list[str]:
    """Return the thresholds that are tiny for a seed: none if it is even."""
    if seed % 2 == 0:
        return []
    chance = random.Random(f"thresholds {seed}")
    # Some code is behind several thresholds, and some is bypassed when an earlier one is tiny.
    share = chance.choice((0.3, 0.6, 0.9))
    return completed(name for name in TINY if chance.random() < share)


def completed(chosen: Iterable[str]) -> list[str]:
    """Return some thresholds, and those that must be tiny with them."""
    names = set(chosen)
    if "memql.exec.rows.sorted_runs.LISTED_RUN_ROWS" in names:  # a run holds at least one block
        names.add("memql.exec.rows.sorted_runs.FENCE_ROWS")
    return sorted(names)


def for_seed(seed: int) -> AbstractContextManager[None]:
    """Make the thresholds of a seed tiny."""
    return tiny(subset(seed))


def under(*prefixes: str) -> list[str]:
    """Return the thresholds whose names start with one of the prefixes."""
    for prefix in prefixes:
        assert any(name.startswith(prefix) for name in TINY), f"no threshold starts with {prefix}"
    return [name for name in TINY if name.startswith(prefixes)]


def recorded(text: str) -> list[str]:
    """Return the thresholds that a script or the text of a failure lists."""
    section = text.partition(_HEADING)[2].partition("// --- ")[0]
    return section.replace("//", "").split()


@contextmanager
def tiny(names: Sequence[str]) -> Iterator[None]:
    """Make thresholds tiny, and list them in a note on any exception."""
    # Import every module first, so that none computes anything from a tiny value and keeps it.
    usual = {name: getattr(*definition(name)) for name in names}
    previous = _assign({name: TINY[name] for name in names})
    try:
        yield
    except BaseException as error:  # pytest's failures and timeouts are no Exception
        if names:
            error.add_note(_HEADING + "".join(f"// {name}\n" for name in names))
        raise
    finally:
        _assign(usual)  # for the modules that were imported meanwhile
        for module, constant, value in previous:
            setattr(module, constant, value)


def definition(name: str) -> tuple[ModuleType, str]:
    """Return the module that defines a threshold, and its name there."""
    module, _, constant = name.rpartition(".")
    return import_module(f"memoradb.{module}"), constant


def _assign(values: dict[str, float]) -> list[tuple[ModuleType, str, float]]:
    """Set thresholds wherever they are defined or imported by name, and return what was there."""
    if not values:
        return []
    constants = {name.rpartition(".")[2] for name in values}
    holders = defaultdict(list)
    for module_name, module in sys.modules.copy().items():
        # The generators keep the usual values, so that a seed gives the same case under any thresholds.
        if module_name.startswith("memoradb.") and not module_name.startswith("memoradb.fuzz"):
            for constant in constants & vars(module).keys():
                holders[_origin(module, constant), constant].append(module)
    previous = []
    for name, value in values.items():
        origin, constant = definition(name)
        for module in holders[origin, constant]:
            previous.append((module, constant, getattr(module, constant)))
            setattr(module, constant, value)
    return previous


@cache
def _origin(module: ModuleType, constant: str) -> ModuleType:
    """Follow the imports of a constant to its definition. Unrelated constants can have the same name and value."""
    for statement in _imports(module):
        if any(alias.name == constant and alias.asname is None for alias in statement.names):
            source = resolve_name("." * statement.level + (statement.module or ""), module.__package__)
            return _origin(sys.modules[source], constant)
    return module


@cache
def _imports(module: ModuleType) -> list[ast.ImportFrom]:
    tree = ast.parse(Path(getfile(module)).read_text("utf-8"))
    return [statement for statement in tree.body if isinstance(statement, ast.ImportFrom)]
