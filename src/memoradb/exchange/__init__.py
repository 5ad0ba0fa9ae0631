"""Move memories in and out: imports from other tools, exports, and editing as Markdown.

- Imports: ``recognising`` reads a path, for ``importing`` to store. A dry run rolls that back.
  ``files`` opens folders and archives, ``decoding`` reads their text,
  ``json_records`` streams JSON, ``formats/`` interprets it, and ``report`` counts the outcome.
  ``layouts`` knows which files of an export are copies or trash. ``commits`` reads a repository's history.
  ``origin`` tells which source it is, ``previewing`` summarises a dry run, and ``advice`` says what the user can do.
  ``off_record`` leaves out private turns, and ``earlier_reading`` finds what other options made of the same items.
- Notes: ``note_files`` finds them, and ``rule_files`` converts instruction files. ``formats.documents`` gives each
  paragraph its key. ``revising`` compares a new import with the store, by ``pairing`` its ``stored_paragraphs``.
  ``deleted_notes`` tells which are gone, and ``following`` keeps the assistants' own files up to date.
  ``old_notes`` serves the upgrade of notes that earlier releases stored.
- Projects: ``repositories``, ``deleted_folders`` and ``missing_folders`` recognise one that has moved.
- Assistants' sessions: ``transcripts`` reads their turns, with ``records``, ``typed_text``, ``tool_calls``,
  ``queued_prompts`` and ``rewinds``. ``capturing`` stores them, and ``stored_messages`` finds what to correct.
  ``recurring`` recognises scheduled prompts, and ``unwritten`` lets an import's sessions share a commit.
  ``history`` finds them, and the assistants' memory files. ``storing_calls`` reads what a turn has stored.
  ``past_sessions`` reads those that an assistant lists, and ``unknown_records`` notices a changed format.
- ``json_lines`` writes and reads the lossless export, and ``sealed`` encrypts it.
- Markdown: ``markdown`` defines the form, ``markdown_files`` writes and reads it, and ``editing`` applies edits.
"""
