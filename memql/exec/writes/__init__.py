"""Operators that change the graph or its schema."""
