"""The reader of Parquet, Arrow IPC and data frames. Each is a ``TableParts`` of ``tables``."""
