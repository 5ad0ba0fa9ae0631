"""Join ordering and access paths for one pattern graph."""
