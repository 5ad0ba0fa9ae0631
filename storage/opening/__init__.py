"""Opening, recovering, checking and salvaging a data directory."""
