"""Run a sentence-transformers model of the BERT type in NumPy (Devlin et al. 2019; Reimers and Gurevych 2019).

The weights are memory-mapped, so only the rows of the word table that occur are read. The tokens of several texts share
one matrix without padding; only attention is computed text by text.
"""

from __future__ import annotations

import atexit
import json
import math
from bisect import bisect_left
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import accumulate, pairwise
from pathlib import Path
from typing import Any, Final, TypeAlias

import numpy as np
from numpy.typing import NDArray
from tokenizers import Tokenizer, Truncation

from memoradb.core.clock import monotonic
from memoradb.core.concurrency.queueing import FairSemaphore

from .embedder import Embedded
from .patience import Patience
from .saved_settings import SavedSettings

Matrix: TypeAlias = NDArray[np.float32]

FILES: Final = (
    "config.json",
    "modules.json",
    "sentence_bert_config.json",
    "1_Pooling/config.json",
    "tokenizer.json",
    "model.safetensors",
)
"""The files of a model that are read. None of them holds code."""
_TEXTS: Final = 8
"""Texts per forward pass."""
_WORDS: Final = "embeddings.word_embeddings.weight"
_EXIT_SECONDS: Final = 8.0
"""The longest that the exit of the process waits for the running passes."""
_PASSES_MAX: Final = 4
_passes: Final = FairSemaphore(_PASSES_MAX)


@atexit.register
def _finish_passes() -> None:
    """Keep daemon threads out of the BLAS library while the process unloads it."""
    end = monotonic() + _EXIT_SECONDS

    def check_patience() -> None:
        if monotonic() >= end:
            raise TimeoutError

    with suppress(TimeoutError):
        for _ in range(_PASSES_MAX):
            _passes.acquire(check_patience)


class Bert:
    """A loaded model, which threads may share. Raises ``ValueError`` for models of other types."""

    def __init__(self, folder: Path, saved: SavedSettings | None = None) -> None:
        self._saved = saved = saved or SavedSettings()
        config, modules, sentence, pooling = (json.loads((folder / name).read_bytes()) for name in FILES[:4])
        modes = [mode for mode, is_on in pooling.items() if mode.startswith("pooling_mode_") and is_on]
        mode = pooling.get("pooling_mode") or "+".join(mode.removeprefix("pooling_mode_") for mode in modes)
        needs = {config["model_type"], config["hidden_act"], config.get("position_embedding_type", "absolute"), mode}
        needs |= {module["type"].rpartition(".")[2] for module in modules}
        known = "bert gelu absolute mean mean_tokens cls cls_token Transformer Pooling Normalize"
        if unknown := needs.difference(known.split()):
            raise ValueError(f"it is not a plain BERT model, but uses {', '.join(sorted(unknown))}")
        self._config, self._is_mean, self._lowers = config, mode.startswith("mean"), sentence.get("do_lower_case")
        tokenizer = Tokenizer.from_file(folder / "tokenizer.json")
        tokenizer.padding = None
        tokens_max = saved.tokens_max or sentence.get("max_seq_length") or config["max_position_embeddings"]
        tokenizer.truncation = Truncation(tokens_max)
        self._tokenizer = tokenizer.compile()
        tensors = _tensors(folder / "model.safetensors")
        self._words = tensors.pop(_WORDS)
        self._weights = {name: np.require(tensor, np.float32, "A") for name, tensor in tensors.items()}

    def __call__(self, texts: Sequence[str]) -> list[Matrix]:
        """Return a vector for each text, not normalised."""
        vectors: list[Matrix] = []
        for start in range(0, len(texts), _TEXTS):
            batch = texts[start : start + _TEXTS]
            with _passes:
                vectors += map(self._pooled, batch, self._forward(list(map(self._ids, batch))))
        return vectors

    def read(self, texts: list[str], patience: Patience) -> Iterator[Embedded]:
        """Yield the vectors, with the characters that fit into the model's tokens."""
        yield Embedded(self(texts), list(map(self._characters_read, texts)))

    def _characters_read(self, text: str) -> int:
        ids = self._ids(text)
        if ids == self._ids(text, truncation=None):
            return len(text)
        # The tokenizer gives no offsets, so find the start of the text that has the same tokens.
        return bisect_left(range(len(text) - 1), True, key=lambda length: self._ids(text[:length]) == ids)

    def _ids(self, text: str, **options: Any) -> list[int]:
        return self._tokenizer.encode(text.lower() if self._lowers else text, **options).ids

    def _pooled(self, text: str, tokens: Matrix) -> Matrix:
        saved = self._saved
        if not saved.pools_prefix:
            prefixes = filter(text.startswith, (saved.question_prefix, saved.memory_prefix))
            if prefix := max(prefixes, key=len, default=""):
                tokens = tokens[len(self._ids(prefix)) - 1 :]  # the last id marks the end
        return (tokens.mean(axis=0) if self._is_mean else tokens[0])[: saved.dimensions]

    def _forward(self, ids: Sequence[Any]) -> list[Matrix]:
        """Return the vectors of each text's tokens."""
        texts = [slice(*ends) for ends in pairwise(accumulate(map(len, ids), initial=0))]
        positions = np.concatenate([np.arange(len(tokens)) for tokens in ids])
        x = self._words[np.concatenate(ids)] + self._weights["embeddings.position_embeddings.weight"][positions]
        x = self._add_and_norm(x, self._weights["embeddings.token_type_embeddings.weight"][0], "embeddings")
        for number in range(self._config["num_hidden_layers"]):
            layer = f"encoder.layer.{number}"
            attended = self._dense(self._attend(x, texts, layer), f"{layer}.attention.output.dense")
            x = self._add_and_norm(attended, x, f"{layer}.attention.output")
            inner = _gelu(self._dense(x, f"{layer}.intermediate.dense"))
            x = self._add_and_norm(self._dense(inner, f"{layer}.output.dense"), x, f"{layer}.output")
        return [x[text] for text in texts]

    def _attend(self, x: Matrix, texts: list[slice], layer: str) -> Matrix:
        shape = len(x), self._config["num_attention_heads"], -1
        query, key, value = (
            self._dense(x, f"{layer}.attention.self.{name}").reshape(shape).swapaxes(0, 1)
            for name in ("query", "key", "value")
        )
        query /= math.sqrt(query.shape[2])
        for text in texts:
            shares = key[:, text] @ query[:, text].swapaxes(1, 2)
            shares -= shares.max(axis=1, keepdims=True)
            np.exp(np.maximum(shares, -50, out=shares), out=shares)  # subnormal numbers would be slow
            value[:, text] = shares.swapaxes(1, 2) @ value[:, text] / shares.sum(axis=1)[:, :, None]
        return value.swapaxes(0, 1).reshape(x.shape)

    def _dense(self, x: Matrix, name: str) -> Matrix:
        y = x @ self._weights[f"{name}.weight"].T
        y += self._weights[f"{name}.bias"]
        return y

    def _add_and_norm(self, x: Matrix, residual: Matrix, name: str) -> Matrix:
        x += residual
        x -= x.mean(axis=1, keepdims=True)
        x /= np.sqrt(np.einsum("ij,ij->i", x, x) / x.shape[1] + self._config["layer_norm_eps"])[:, None]
        x *= self._weights[f"{name}.LayerNorm.weight"]
        x += self._weights[f"{name}.LayerNorm.bias"]
        return x


def _gelu(x: Matrix) -> Matrix:
    """Apply GELU in place, in its tanh form, which is within 0.0005 of the much slower exact one."""
    with np.errstate(over="ignore"):
        for start in range(0, len(x), 32):  # these rows stay in the processor's cache
            rows = x[start : start + 32]
            y = rows * rows
            y *= -0.07135481
            y -= 1.59576912
            y *= rows
            np.exp(y, out=y)
            y += 1
            rows /= y
    return x


def _tensors(path: Path) -> dict[str, NDArray[Any]]:
    """Map the floating-point tensors of a safetensors file: the length of a JSON header, the header, the data."""
    file = np.asarray(np.memmap(path, mode="r"))
    start, types = 8 + int.from_bytes(file[:8].tobytes(), "little"), {"F32": "<f4", "F16": "<f2"}
    if start > len(file):
        raise ValueError(f"{path.name} is cut short or not a safetensors file")
    return {
        name: file[start:][slice(*entry["data_offsets"])].view(types[entry["dtype"]]).reshape(entry["shape"])
        for name, entry in json.loads(file[8:start].tobytes()).items()
        if entry.get("dtype") in types
    }
