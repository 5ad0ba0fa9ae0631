"""Present query results to people and to other libraries.

``notation`` writes values as Cypher does, and ``tables`` lays them out for terminals and notebooks. ``graphs`` collects
nodes and relationships, which ``picture`` draws. ``columns`` joins a result's batches into arrays, for which ``frames``
chooses pandas' types and ``arrow`` Arrow's.
"""
