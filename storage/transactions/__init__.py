"""Transactions: locking, validation and commit order."""
