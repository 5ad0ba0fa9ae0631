"""The reader of CSV. ``layout`` detects the dialect and the header, and ``arrow_blocks`` is the fast parser."""
