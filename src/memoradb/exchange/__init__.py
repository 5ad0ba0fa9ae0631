"""Move memories in and out: imports from other tools, exports, and editing as Markdown.

- Markdown: ``markdown`` defines the form, ``markdown_files`` writes and reads it, and ``editing`` applies edits.
"""
