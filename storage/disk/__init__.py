"""The file system interface, its faulty test double, and file headers."""
