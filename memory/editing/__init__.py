"""Change existing memories.

``stored_memory`` reads them. ``changes`` corrects and merges them, ``splitting`` takes a merge apart, and ``hiding``
withholds what a person does not want kept. ``forgetting`` and ``reviving`` work on a selection in ``rounds``.
All write through ``model.changing``.
"""
