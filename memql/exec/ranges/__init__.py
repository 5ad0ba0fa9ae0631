"""The join on inequalities. Start with ``range_join``.

- ``range_table`` holds its build side, and finds the candidates of many probe rows at once.
- ``sorted_values`` turns the values and bounds of one inequality into integers.

The first rows search an index or scan, and the table is built once that has cost as much. Either way, the matches of a
row keep the order of the scan. Bounds only select candidates, so they are widened for rounding, months and zones. With
an index and few rows, a search for the nearest matches reads the index from its bound, so a transaction depends only on
the entries that it passed.
"""
