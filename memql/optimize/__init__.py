"""The cost-based optimizer: it turns a logical plan into a physical plan.

Start with ``planner.plan``, then read ``physical``, which has one method per logical node.

- ``match_order`` and ``patterns`` order the joins of a MATCH; ``physical_match`` builds its operators.
- ``folding``, ``factorising`` and ``physical_subquery`` avoid enumerating matches. They share ``pattern_tree``, and
  ``uniqueness``, which finds the relationships that could coincide.
- ``sets`` gives patterns around hubs a second plan, which combines bitmaps.
- ``subtracting`` counts a pattern with a negated condition as the difference of two simpler ones.
- ``eager_aggregation`` shrinks the rows below a grouping; ``group_keys`` finds what a plan implies for its keys.
- ``outer_join`` plans OPTIONAL MATCH as a hash join; ``distinct_rows`` finds where duplicates do not matter.
- ``sharing`` computes once what the outer rows of an inner plan share, and ``shared_hops`` what those of a pattern do.
- ``list_lengths`` estimates the rows of UNWIND.
- ``physical_search`` chooses the partition of a SEARCH and costs the ways to filter it.
- ``eager`` places barriers between conflicting reads and writes; ``merging`` and ``update_bodies`` batch MERGE,
  FOREACH and updating CALL, the last two from the ``accesses`` of their clauses and the ``conflicts`` among these.
  ``deferring`` plans their SET items to run last.
- ``search_start`` chooses the end from which a path selector searches.
- ``value_joins`` joins UNWIND and CALL by value, and finds the hash tables that survive a statement's writes.
- ``nearest_rows`` lets a range join find only the rows that a Top, an extreme or EXISTS needs.
- ``join_errors`` keeps a join from hiding the errors of earlier predicates.
- ``row_names`` builds a row's own labels and types into its pattern.
- ``split_or`` matches a pattern once per arm of an OR, if each has an index or a join.
- ``catalog`` provides statistics, indexes, facts and costs; ``statistics_trace`` records lookups for EXPLAIN.
- ``plan_cache`` stores plans, ``feedback`` triggers replanning, and ``calibration`` measures costs.
- ``drafts`` runs a wide pattern on a greedy plan, within its ``draft_budget``, until full planning has paid off.
- ``plan_choice`` picks the plan that suits a statement's values, which ``probes`` estimate.
- ``on_demand`` defers the import of what simple statements do not need.
"""
