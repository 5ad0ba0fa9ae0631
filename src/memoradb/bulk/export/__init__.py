"""Write the graph to files. ``graph_export`` reads a snapshot in batches for the other modules."""
