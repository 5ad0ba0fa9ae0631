"""What an operator watches.

``metrics`` collects the figures for Prometheus, and ``metrics_help`` defines their names. ``statement_log`` records
statements, and ``log_queue`` writes all logs without blocking.
"""
