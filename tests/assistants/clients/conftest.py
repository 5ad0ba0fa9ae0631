"""A store that the hook captures into."""

from tests.assistants.claude_sessions import home

__all__ = ["home"]
