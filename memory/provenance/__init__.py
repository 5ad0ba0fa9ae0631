"""Where memories come from.

``sources`` records it, ``derivation`` walks it and caps trust, and ``staleness`` finds what rests on changed sources.
"""
