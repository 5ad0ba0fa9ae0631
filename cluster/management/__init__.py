"""Operating a cluster: membership, leadership, upgrades and status."""
