"""Raft as a pure state machine: messages, ticks and completed writes go in, and ``Ready`` batches come out.

Start with ``core``. The handlers are in ``election``, ``replication``, ``heartbeat``, ``snapshot``, ``read_index`` and
``proposal``. They work on ``log``, ``progress``, ``membership`` and ``quorum``. ``config``, ``messages``, ``ready`` and
``events`` define the inputs and outputs.

Section numbers refer to Ongaro and Ousterhout 2014 (the paper) and Ongaro 2014 (the dissertation), which the tests
quote. A *member* is what the paper calls a server, and a *group* is a cluster.

The core has the dissertation's extensions: pre-vote, check-quorum, ReadIndex, lease reads, learners, joint consensus
and leadership transfer. The uncommitted backlog is bounded, and further proposals fail with the retryable
``ProposalDropped``. Clusters leave ``quiet_ticks`` off, since heartbeats detect their failures.
"""
