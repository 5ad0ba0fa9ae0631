"""Change existing memories.

``changes`` corrects, merges, forgets and revives them, ``splitting`` takes a merge apart, and ``hiding`` withholds what
a person does not want kept.
"""
