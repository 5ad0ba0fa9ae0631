"""Secondary indexes on property values.

Start with ``index``, the protocol that every index implements, and ``range_index``, the most common kind.

- ``range_index`` (one key) and ``composite_index`` (several) keep bulk data in the sorted runs of ``frozen`` and
  ``composite_run``, and other entries in ``postings``, whose order is in ``sorted_keys``.
- ``text_index`` finds substrings by trigrams; ``point_index`` finds points by box or distance.
- ``rebuilt`` is the base class of these four, and ``removals`` keeps removed entries for older snapshots.
- ``segments`` are the parts in which checkpoints store them; ``ordered`` and ``trigrams`` have their contents.
- ``stored_runs`` maps the large runs of a range index from a checkpoint.
- ``slot_rows`` finds the rows of elements in full-text and vector indexes.
- ``condition`` defines the predicates that they evaluate, and ``interval`` the one for scans in order.
- ``upkeep`` maintains indexes while a changeset is applied; ``reclaiming`` lets them free dead entries later.
- ``entries`` are the batches that it removes and adds, and ``effects`` tells them before the changeset is applied.
- ``populating`` wraps an index during an online build; ``declared`` represents definitions that hold no data.

Full-text and vector indexes are in ``storage.text`` and ``storage.vector``.
"""
