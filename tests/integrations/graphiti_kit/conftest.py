"""These modules need Graphiti, so they are not searched for doctests."""

collect_ignore = ["adapter.py", "scripted.py"]
