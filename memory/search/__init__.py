"""The reads that build on the ranking of ``recall/`` or walk the graph. Start with ``hits``.

- ``hits`` ranks memories and reads their properties; ``context`` assembles them into a text for a prompt.
- ``lines`` has the form of every text for a model, and ``budget`` cuts memories to fit it.
- ``corrected`` attaches corrections to such a text, and to the results of every read.
- ``sections`` puts the matching items of notes back into their lists, and ``lists`` those of instruction files.
- ``branches`` tells which commits a session's branch lacks or has reverted.
- ``typed_words`` turns the words of a search field into full-text queries.
- ``similar`` finds the memories like a text, and ``similar_pairs`` the candidates of a review.
- ``traversal`` explores from a memory, and ``key_sentences`` chooses the sentences of a summary.
"""
