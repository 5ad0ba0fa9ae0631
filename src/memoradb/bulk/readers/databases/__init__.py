"""The reader of a relational database. A ``snapshot`` comes from ``sqlite`` or, for a server, from ``alchemy``."""
