"""Operators that evaluate tree-shaped patterns without making their rows."""
