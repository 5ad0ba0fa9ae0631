"""Statements that collect lists and maps, search for lists of words, and store vectors."""
