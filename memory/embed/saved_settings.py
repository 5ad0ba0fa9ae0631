"""The settings that sentence-transformers saves beside a model, such as its length and its prompts.

Releases up to 0.6.0 ignored them. A store's vectors must stay comparable, so they apply only if the chosen revision
ends in their ``mark``. A model that they do not change has no mark.
"""

from __future__ import annotations

import hashlib
import json
from pathlib import Path
from typing import Any, Final

import msgspec

OPTIONAL_FILES: Final = ("tokenizer_config.json", "config_sentence_transformers.json")


class SavedSettings(msgspec.Struct, frozen=True, omit_defaults=True):
    """What ``encode_query`` and ``encode_document`` do beyond the model's own configuration."""

    tokens_max: int | None = None
    dimensions: int | None = None
    question_prefix: str = ""
    memory_prefix: str = ""
    pools_prefix: bool = True
    """Whether the tokens of a prefix count in the mean."""

    @property
    def mark(self) -> str:
        """The end of a revision to which these settings apply."""
        return "" if self == SavedSettings() else "+" + hashlib.sha256(msgspec.json.encode(self)).hexdigest()[:8]


def saved_settings(folder: Path) -> SavedSettings:
    """Read the settings in a model's folder."""

    def read(name: str) -> dict[str, Any]:
        return json.loads(file.read_bytes()) if (file := folder / name).exists() else {}

    tokenizer, library = map(read, OPTIONAL_FILES)
    tokens_max = None if read("sentence_bert_config.json").get("max_seq_length") else tokenizer.get("model_max_length")
    if tokens_max and tokens_max >= read("config.json")["max_position_embeddings"]:
        tokens_max = None
    prompts = library.get("prompts") or {}
    settings = {
        "tokens_max": tokens_max,
        "dimensions": library.get("truncate_dim"),
        "question_prefix": prompts.get("query") or "",
        "memory_prefix": prompts.get("document") or "",
        "pools_prefix": read("1_Pooling/config.json").get("include_prompt", True),
    }
    return msgspec.convert(settings, SavedSettings)
