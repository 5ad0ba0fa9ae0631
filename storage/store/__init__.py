"""The latest graph in memory, its snapshots, and the code that applies changesets."""
