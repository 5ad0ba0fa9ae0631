"""The operators and planning steps that simple statements do not need. Each is imported on first use."""

from typing import TYPE_CHECKING

from memoradb.core.lazy_modules import LazyModule

if TYPE_CHECKING:
    from ..exec.paths import intersect
    from ..exec.ranges import range_join
    from ..exec.rows import distinct, hash_join, procedure, sort, union, unwind, value_join
    from ..exec.scans import load_csv
    from ..exec.subqueries import apply, by_names, in_transactions
    from ..exec.trees import factorised as factorised_tree
    from ..exec.trees import fold as folded_tree
    from ..exec.trees import message_passing
    from ..exec.writes import merge, schema
    from . import (
        bounded_scores,
        group_keys,
        index_ordering,
        list_lengths,
        merging,
        nearest_rows,
        outer_join,
        physical_paths,
        physical_search,
        physical_subquery,
        row_names,
        search_start,
        shared_expressions,
        shared_hops,
        sharing,
        spellings,
        subtracting,
        update_bodies,
        value_joins,
    )
    from .eager_aggregation import step as eager_aggregation
    from .patterns import bounds as join_bounds
    from .sets import planning as set_planning
else:
    intersect = LazyModule("memoradb.memql.exec.paths.intersect")
    distinct = LazyModule("memoradb.memql.exec.rows.distinct")
    hash_join = LazyModule("memoradb.memql.exec.rows.hash_join")
    procedure = LazyModule("memoradb.memql.exec.rows.procedure")
    range_join = LazyModule("memoradb.memql.exec.ranges.range_join")
    sort = LazyModule("memoradb.memql.exec.rows.sort")
    union = LazyModule("memoradb.memql.exec.rows.union")
    unwind = LazyModule("memoradb.memql.exec.rows.unwind")
    value_join = LazyModule("memoradb.memql.exec.rows.value_join")
    load_csv = LazyModule("memoradb.memql.exec.scans.load_csv")
    apply = LazyModule("memoradb.memql.exec.subqueries.apply")
    by_names = LazyModule("memoradb.memql.exec.subqueries.by_names")
    in_transactions = LazyModule("memoradb.memql.exec.subqueries.in_transactions")
    factorised_tree = LazyModule("memoradb.memql.exec.trees.factorised")
    folded_tree = LazyModule("memoradb.memql.exec.trees.fold")
    message_passing = LazyModule("memoradb.memql.exec.trees.message_passing")
    merge = LazyModule("memoradb.memql.exec.writes.merge")
    schema = LazyModule("memoradb.memql.exec.writes.schema")
    bounded_scores = LazyModule("memoradb.memql.optimize.bounded_scores")
    eager_aggregation = LazyModule("memoradb.memql.optimize.eager_aggregation.step")
    group_keys = LazyModule("memoradb.memql.optimize.group_keys")
    index_ordering = LazyModule("memoradb.memql.optimize.index_ordering")
    join_bounds = LazyModule("memoradb.memql.optimize.patterns.bounds")
    list_lengths = LazyModule("memoradb.memql.optimize.list_lengths")
    merging = LazyModule("memoradb.memql.optimize.merging")
    nearest_rows = LazyModule("memoradb.memql.optimize.nearest_rows")
    outer_join = LazyModule("memoradb.memql.optimize.outer_join")
    physical_paths = LazyModule("memoradb.memql.optimize.physical_paths")
    physical_search = LazyModule("memoradb.memql.optimize.physical_search")
    physical_subquery = LazyModule("memoradb.memql.optimize.physical_subquery")
    row_names = LazyModule("memoradb.memql.optimize.row_names")
    set_planning = LazyModule("memoradb.memql.optimize.sets.planning")
    shared_expressions = LazyModule("memoradb.memql.optimize.shared_expressions")
    shared_hops = LazyModule("memoradb.memql.optimize.shared_hops")
    sharing = LazyModule("memoradb.memql.optimize.sharing")
    spellings = LazyModule("memoradb.memql.optimize.spellings")
    search_start = LazyModule("memoradb.memql.optimize.search_start")
    subtracting = LazyModule("memoradb.memql.optimize.subtracting")
    update_bodies = LazyModule("memoradb.memql.optimize.update_bodies")
    value_joins = LazyModule("memoradb.memql.optimize.value_joins")
