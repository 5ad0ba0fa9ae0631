"""Operators that find elements by label, id, index or search."""
