"""Topics: the people, tags, names and words that memories are about.

``members`` defines which memories a topic has. ``reading`` orders them.
``choosing`` only decides which topics are shown, with the statistics of ``words`` and ``ranking``.
All of it is computed from the caller's view, and nothing is kept between calls.
"""
