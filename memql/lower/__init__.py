"""Lowering: a reading statement becomes one SQL text over Parquet tables, for DuckDB or Spark.

``schema`` describes the tables, and needs no extra.
"""
