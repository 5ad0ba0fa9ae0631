"""The switch for checks that cost too much in production. The tests turn it on.

A check raises AssertionError. A transaction's large updates are checked whenever they change. Indexes are checked when
the database closes, so that the check neither loads nor tidies what a test is about to read.
"""

ENABLED = False
