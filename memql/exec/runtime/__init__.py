"""What all operators share: the protocol, the run's context, spilling and profiling."""
