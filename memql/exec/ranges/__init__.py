"""The join on inequalities. Start with ``range_join``.

- ``range_table`` holds its build side, and finds the candidates of many probe rows at once.
- ``sorted_values`` turns the values and bounds of one inequality into integers.
"""
