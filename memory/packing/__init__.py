"""The third phase of a read: pack ranked lines into a budget. Start with ``recipe`` and ``packer``.

A line is tried together with its attachments: its list in ``lists`` or ``sections``, and its ``footer`` of corrections.
``offer`` is the packer for hooks, which leaves out the ``sentences`` that a session has had.
"""
