"""The sources that an import loads: ``tables`` by a plan, and the formats that hold whole graphs."""
