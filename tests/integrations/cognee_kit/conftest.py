"""The scripts need Cognee, so they are not searched for doctests."""

collect_ignore = ["adapter.py", "worker.py"]
