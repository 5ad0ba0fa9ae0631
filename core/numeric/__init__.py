"""Helpers for NumPy, SciPy and the vector libraries. They know nothing of graphs or values.

``arrays`` has faster forms of general routines, ``array_sets`` replaces NumPy's set functions, and ``growth`` doubles
an array. ``sparse`` wraps SciPy's routines for sparse rows, and ``hnsw`` the libraries that find near vectors.
"""
