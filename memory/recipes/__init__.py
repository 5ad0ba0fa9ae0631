"""What a model is given, and why: ``context``, a ``reminder`` and the ``briefing``, as steps of ``packing.recipe``."""
