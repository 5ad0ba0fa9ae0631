"""Find what corrects a text. Start with ``corrector``, which ranking and packing both ask.

``claims`` tells whether a text repeats what was taken back, ``restating`` does so strictly for a removed text, and
``repeats`` finds the messages that do. ``screening`` compares new messages with the hidden memories.
"""
