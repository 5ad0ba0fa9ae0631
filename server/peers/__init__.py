"""How servers reach and recognise each other, in a cluster or a fleet. A voter imports this, so nothing needs NumPy.

``addresses`` resolves, listens and dials. ``authority`` issues certificates, and ``tls`` presents and checks them.
"""
