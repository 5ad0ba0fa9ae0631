"""Move memories in and out: imports from other tools, exports, and editing as Markdown.

- Imports: ``recognising`` reads a path, for ``importing`` to store. A dry run rolls that back.
  ``files`` opens folders and archives, ``decoding`` reads their text,
  ``json_records`` streams JSON, ``formats/`` interprets it, and ``report`` counts the outcome.
  ``layouts`` knows which files of an export are copies or trash. ``commits`` reads a repository's history.
- Assistants' sessions: ``transcripts`` reads their turns, with ``records``, ``typed_text``, ``tool_calls``,
  ``queued_prompts`` and ``rewinds``. ``capturing`` stores them, and ``stored_messages`` finds what to correct.
  ``recurring`` recognises scheduled prompts, and ``unwritten`` lets an import's sessions share a commit.
  ``history`` finds them, and the assistants' memory files. ``storing_calls`` reads what a turn has stored.
- ``json_lines`` writes and reads the lossless export, and ``sealed`` encrypts it.
- Markdown: ``markdown`` defines the form, ``markdown_files`` writes and reads it, and ``editing`` applies edits.
"""
