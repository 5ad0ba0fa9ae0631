"""Guess from their wording how two texts relate.

``contradictions`` finds contradictions and duplicates for a review. ``updates`` tells recall which of two results takes
the place of the other.
"""
