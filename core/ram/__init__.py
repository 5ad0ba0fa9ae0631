"""The memory of this process: measuring, caching and giving it back.

- ``footprint`` estimates sizes, and ``cache`` keeps entries within a number of bytes.
- ``regions`` are arrays that files can be mapped over. ``mappings`` lists mapped files, which Windows cannot remove.
- ``heap`` tunes the allocator and ``garbage`` the collector, if ``core.tuning`` allows that.
"""
