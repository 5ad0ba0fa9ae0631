"""The marks that web clippers leave in a note. Readers of files look for them, and so does the upgrade of old notes."""

from __future__ import annotations

import re
from typing import Final

CLIPPED_TAG: Final = "clippings"
"""The tag that Obsidian's clipper gives by default."""

_ORIGIN: Final = re.compile(
    r"""^(?:- )?(?:source|(?:(?:source|original)[-_ ]?)?(?:url|link))::?\s++(?:- )?["'<\[]*+(?:[^\[\]\n]*+\]\()?https?://""",
    re.IGNORECASE | re.MULTILINE,
)


def names_origin(fields: str) -> bool:
    r"""Return whether a note's front matter or properties name a web page as its origin.

    Obsidian's clipper and Joplin write ``source``, Notion and Readwise ``URL``.

    >>> names_origin('author: Bo\nsource: "https://example.org/a"'), names_origin("url:: [A](https://example.org/a)")
    (True, True)
    >>> names_origin("source: my grandmother\nhomepage: https://example.org")
    False
    """
    return _ORIGIN.search(fields) is not None
