"""The adapter is a script that needs LangGraph, so it is not searched for doctests."""

collect_ignore = ["adapter.py"]
