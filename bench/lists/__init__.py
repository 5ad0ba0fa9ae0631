"""Statements that scan stored lists, convert texts, collect lists and maps, and return them as JSON."""
