"""Databases that live in an object store, with the local disk as a cache. docs/design/fleet.md has the design.

- ``bucket`` lists, creates, claims and drops them; start there.
- ``owner`` commits the log of one claimed database.
- ``past`` fetches its history on demand, and ``dropped`` has the copies in their days of grace.
- ``disk`` probes the cache's disk, and ``meter`` counts the requests to the store.
- ``places`` has a prefix of the store as a target, and the file system of the cache.
"""
