"""Operators and expressions that run an inner plan."""
