"""A link with a long id, which looks like a secret and is none."""

DOCUMENT = "1Qx7vT3kLm9ZpR2aWc8HbN5yJd4FsE6uGo0iKt1XeVrM"
LINK = f"https://docs.google.com/document/d/{DOCUMENT}/edit"
