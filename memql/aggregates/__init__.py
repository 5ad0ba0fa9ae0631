"""Aggregators: the running state of each aggregate function."""
