"""The text of notes and documents, for both the memory's imports and those of graphs. It knows neither.

``pages`` extracts the text of PDF, Word and HTML files, with ``word_parts``, ``equations`` and ``main_text``.
``markup`` removes from Markdown what is not text. ``outlines`` and ``paragraphs`` split the rest into items.
``passages`` splits a text into what a search returns and an answer cites.
"""
