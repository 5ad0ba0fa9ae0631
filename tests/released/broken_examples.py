"""The examples of the last release's manual that fail, or print something else, on purpose.

A key has the page, and the line of the example's opening fence in ``git show LAST_RELEASE:PAGE``. Its value quotes the
line of the changelog that gives the upgrade step.
"""

BROKEN: dict[tuple[str, int], str] = {}
