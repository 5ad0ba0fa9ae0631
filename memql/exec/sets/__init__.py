"""Sets of nodes as roaring bitmaps: neighbours and labels, combined by intersection, union and difference.

- ``expression``: a set expression, as the plan holds it.
- ``evaluation``: finds the expression's anchors for one run, and decides from their degrees whether sets pay.
- ``algebra``: the set operations, once the anchors are known.
- ``operators``: ``SetChoice`` takes that decision, and ``NodeSet`` lists or counts the result.

The *centre* is the pattern node whose matches form the set. An *anchor* is a node whose neighbours are an operand.
"""
