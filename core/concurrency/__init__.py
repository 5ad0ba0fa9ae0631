"""Threads, signals, forks and the cancellation of long work.

- ``cancellation`` stops long work. ``pieces`` iterates and sorts in steps that can be stopped, and ``steps`` sizes
  them. ``builds`` outlive the reader that starts them.
- ``sections`` keeps signal handlers (``signals``) and ``finalizers`` out of the steps that must not be interrupted,
  such as the holding of ``locks``.
- ``single_flight`` lets one thread do what several need. Threads that wait for a scarce resource are served in order
  by ``queueing``, unless a module states another priority.
- ``forks`` keeps a child from using its parent's locks and files. ``greenlets`` makes background work yield under
  gevent.
"""
