"""Turn a source into batches of typed columns. Start with ``table``, which has the contract of a reader."""
