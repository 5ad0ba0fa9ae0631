"""Plan a pattern a second time, as operations on sets of nodes (``exec.sets``).

- ``sites`` finds where that is worth trying. It is the only module that a graph without hubs loads.
- ``stars`` splits a pattern at its centre, and translates its conditions into set expressions.
- ``anchors`` plans the lookups of the nodes whose neighbours are combined.
- ``planning`` chooses the centre, and builds the plan.
"""
