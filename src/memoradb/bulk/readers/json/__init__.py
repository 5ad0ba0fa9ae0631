"""The reader of JSON. ``files`` finds the records with ``scanner`` and ``shapes``, and ``records`` parses them."""
