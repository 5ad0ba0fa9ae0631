"""What clients asked and were given.

``question_log`` records it, and ``conversations`` knows what each session of an assistant has seen.
"""
