"""Text that people supply or read.

``text_files`` decodes their files, and ``csv_records`` parses CSV. ``byte_sizes`` and ``periods`` parse settings such
as ``10GB`` and ``36h``. ``printable`` escapes control characters, and ``lazy_patterns`` defers compiling our own
regular expressions.
"""
