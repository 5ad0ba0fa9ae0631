"""Change existing memories.

``stored_memory`` reads one. ``changes`` corrects, merges, forgets and revives them, ``splitting`` takes a merge apart,
and ``hiding`` withholds what a person does not want kept. All write through ``model.changing``.
"""
