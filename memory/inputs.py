"""The inputs of ``store`` and ``store_all``, which ``model.fields`` declares."""

from .model.fields import Item, Link, Moment, Options, Step

__all__ = ["Item", "Link", "Moment", "Options", "Step"]
