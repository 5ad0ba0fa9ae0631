"""Find the files that an argument names (``file_groups``, ``table_sets``), and open them (``text_blocks``).

Archives, workbooks and ``versioned`` tables look like folders. ``foreign`` explains the files that no import reads.
"""
