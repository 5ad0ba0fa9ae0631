"""``memoradb install``: ``clients`` lists each assistant's files, and ``language`` proposes an embedding model."""
