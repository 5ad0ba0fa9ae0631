"""Find and load a chosen model: in a folder, on the Hugging Face hub, or behind an endpoint.

The store records the commit of a model from the hub. A folder's revision is a digest of its files, so after they
change, recall uses words alone until the folder is chosen again.
"""

from __future__ import annotations

import hashlib
import os
import threading
from collections.abc import Generator, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext, suppress
from pathlib import Path
from typing import Any, Final, Protocol, runtime_checkable
from weakref import WeakValueDictionary

import numpy as np
from msgspec.structs import replace
from numpy.typing import NDArray

from memoradb.core.concurrency.queueing import FairSemaphore
from memoradb.core.errors import ConfigurationError
from memoradb.core.extras import extra_hint

from .choice import SHORT_NAMES, Choice
from .embedder import Embedded, EmbeddingFunction, FunctionEmbedder, checked, checked_vectors, normalised
from .patience import Patience
from .saved_settings import OPTIONAL_FILES, SavedSettings, saved_settings
from .scale import SAMPLES

CACHED_TEXTS: Final = 512
"""Number of recent texts whose vectors are kept."""
BACKGROUND_MAX: Final = 2
"""Databases that embed memories with one local model at once, so that questions need not queue behind all of them."""


@runtime_checkable
class _Reader(Protocol):
    """An embedding function that may cut texts, and reports how much it has read."""

    def read(self, texts: list[str], patience: Patience) -> Iterator[Embedded]: ...


class _Runner:
    """Loads and runs a model. Databases share that of a local model, so it keeps none of their texts."""

    def __init__(self, choice: Choice) -> None:
        self.loaded: EmbeddingFunction | None = None
        self.turns = nullcontext() if choice.endpoint else FairSemaphore(BACKGROUND_MAX)
        self._choice, self._loading = choice, threading.Lock()
        self._samples: dict[str, NDArray[np.float32] | None] = {}
        """The vectors with which every opened database measures the model. Those of an endpoint may change."""
        if not choice.endpoint:
            for prefix in (choice.question_prefix, choice.memory_prefix):
                self._samples |= dict.fromkeys(prefix + text for text in SAMPLES)

    def _model(self) -> EmbeddingFunction:
        with self._loading:
            self.loaded = self.loaded or _load(self._choice)
            return self.loaded

    def read(self, texts: list[str], patience: Patience) -> Iterator[Embedded]:
        if isinstance(model := self._model(), _Reader):
            yield from model.read(texts, patience)
        else:
            yield Embedded(model(texts), list(map(len, texts)))

    def __call__(self, texts: list[str]) -> Any:
        model = self._model()
        if not all(text in self._samples for text in texts):
            return model(texts)
        if new := [text for text in texts if self._samples[text] is None]:
            self._samples.update(zip(new, model(new), strict=True))
        return [self._samples[text] for text in texts]


_runners: Final[WeakValueDictionary[Choice, _Runner]] = WeakValueDictionary()
_finding: Final = threading.Lock()


def _runner_of(choice: Choice) -> _Runner:
    if choice.endpoint:
        return _Runner(choice)
    with _finding:
        return _runners.get(choice) or _runners.setdefault(choice, _Runner(choice))


class Model(FunctionEmbedder):
    """The embedder of a ``Choice``. It loads the model on first use, unless the process has a copy."""

    def __init__(self, choice: Choice) -> None:
        super().__init__(self._cached)
        self.name, self._choice = choice.name, choice
        self.is_failing = False
        """Whether the last call of the model has failed."""
        self._runner: _Runner | None = None
        self._recent: dict[str, Any] = {}
        self._erasures = 0

    @property
    def is_loaded(self) -> bool:
        """Whether the model can answer without being loaded first."""
        return bool(self._choice.endpoint) or self._held_runner().loaded is not None

    @property
    def is_outdated(self) -> bool:
        """Whether its folder has settings that the choice ignores, so that choosing it again gives other vectors."""
        choice = self._choice
        if choice.endpoint or choice.settings_mark or not _is_folder(choice):
            return False
        try:
            with _explained(choice):
                saved = saved_settings(Path(choice.model))
        except ConfigurationError:  # choosing it again would fail
            return False
        if choice.question_prefix:
            saved = replace(saved, question_prefix="")
        if choice.memory_prefix:
            saved = replace(saved, memory_prefix="")
        return bool(saved.mark)

    def background_turn(self) -> AbstractContextManager[object]:
        """Return the context in which to embed texts that no client waits for."""
        return self._held_runner().turns

    def embed_many(self, texts: Sequence[str]) -> NDArray[np.float32]:
        return super().embed_many([self._choice.memory_prefix + text for text in texts])

    def embed_questions(self, texts: Sequence[str]) -> NDArray[np.float32]:
        """Return unit vectors for questions, which some models treat differently."""
        return super().embed_many([self._choice.question_prefix + text for text in texts])

    def read(self, texts: list[str], are_questions: bool, patience: Patience) -> Iterator[Embedded]:
        """Yield the unit vectors of the texts as they arrive, in order, and keep none."""
        prefix = self._choice.question_prefix if are_questions else self._choice.memory_prefix
        with self._watched():
            for part in self._held_runner().read([_without_surrogates(prefix + text) for text in texts], patience):
                vectors = checked(np.asarray(part.vectors, np.float32), len(part.characters), self.name)
                self._dimensions = vectors.shape[1]
                yield Embedded(normalised(vectors), [max(0, count - len(prefix)) for count in part.characters])

    def forget(self) -> None:
        """Drop the recent texts and their vectors, after an erasure."""
        self._erasures += 1
        self._recent = {}

    def unload(self) -> None:
        """Free the model's memory until its next use, unless others use it."""
        self._runner, self._recent, self.is_failing = None, {}, False

    def _held_runner(self) -> _Runner:
        runner = self._runner = self._runner or _runner_of(self._choice)
        return runner

    @contextmanager
    def _watched(self) -> Generator[None]:
        try:
            yield
        except Exception:
            self.is_failing = True
            raise
        self.is_failing = False

    def _cached(self, texts: list[str]) -> list[Any]:
        erasures, known = self._erasures, self._recent
        if new := [text for text in dict.fromkeys(texts) if text not in known]:
            with self._watched():
                vectors = checked_vectors(self._held_runner(), list(map(_without_surrogates, new)), self.name)
            if known and len(next(iter(known.values()))) != vectors.shape[1]:  # another model has taken the name
                self._recent = {}
                return self._cached(texts)
            known = known | dict(zip(new, vectors, strict=True))
            self._recent = dict(list(known.items())[-CACHED_TEXTS:])
            if erasures != self._erasures:  # one came while the model worked
                self._recent = {}
        return [known[text] for text in texts]


def _without_surrogates(text: str) -> str:
    return text.encode(errors="replace").decode()


def pinned(choice: Choice) -> Choice:
    """Add the exact revision and the saved prompts to the choice of a local model, downloading it if necessary."""
    if choice.endpoint:
        return choice
    if (folder := Path(os.path.expanduser(choice.model))).is_dir():
        choice = replace(choice, model=str(folder.resolve()))
    with _explained(choice):
        folder, revision = _files(choice)
        saved = _saved(choice, folder)
    return replace(
        choice,
        revision=revision + saved.mark,
        question_prefix=choice.question_prefix or saved.question_prefix,
        memory_prefix=choice.memory_prefix or saved.memory_prefix,
    )


def _load(choice: Choice) -> EmbeddingFunction:
    if choice.endpoint:
        from .endpoint import Endpoint

        return Endpoint(choice.endpoint, choice.model)
    with _explained(choice):
        from .bert import Bert

        folder, revision = _files(choice)
        saved = _saved(choice, folder) if choice.settings_mark else SavedSettings()
        if revision + saved.mark != choice.revision:
            raise ValueError("its files have changed; choose it again with `memoradb memory reembed`")
        return Bert(folder, replace(saved, question_prefix=choice.question_prefix, memory_prefix=choice.memory_prefix))


def _is_folder(choice: Choice) -> bool:
    return Path(choice.model).is_absolute() or choice.model.startswith(".")


def _saved(choice: Choice, folder: Path) -> SavedSettings:
    """Return a model's saved settings. The built-in models have none, so they need no further download."""
    if folder.parent.name == "snapshots" and not _is_folder(choice) and choice.model not in SHORT_NAMES.values():
        from huggingface_hub import hf_hub_download, try_to_load_from_cache
        from huggingface_hub.errors import EntryNotFoundError

        for name in OPTIONAL_FILES:
            if try_to_load_from_cache(choice.model, name, revision=folder.name) is None:
                with suppress(EntryNotFoundError):  # also without a network, where a cached model must keep working
                    hf_hub_download(choice.model, name, revision=folder.name)
    return saved_settings(folder)


def _files(choice: Choice) -> tuple[Path, str]:
    """Return a model's folder and revision. The network is used only for files that are not in the hub's cache."""
    from .bert import FILES

    folder = Path(choice.model)
    if _is_folder(choice):
        digest = hashlib.sha256()
        for name in FILES:
            with (folder / name).open("rb") as file:
                digest.update(hashlib.file_digest(file, "sha256").digest())
        return folder, digest.hexdigest()
    from huggingface_hub import hf_hub_download, try_to_load_from_cache

    revision = choice.files_revision or "main"
    for name in FILES:
        path = try_to_load_from_cache(choice.model, name, revision=revision)
        path = path if isinstance(path, str) else hf_hub_download(choice.model, name, revision=revision)
        folder = Path(path).parents[name.count("/")]
        revision = folder.name
    return folder, revision


@contextmanager
def _explained(choice: Choice) -> Generator[None]:
    try:
        yield
    except ImportError as error:
        message = f"Running a model needs a library that is missing ({error}). {extra_hint('embed')}"
        raise ConfigurationError(message) from error
    except Exception as error:  # the hub's client and the tokenizer have no common base class for errors
        reason = f"{error} is missing" if isinstance(error, KeyError) else error
        hint = "Name `english`, `multilingual`, a folder, or OWNER/MODEL." if choice.model.isidentifier() else None
        raise ConfigurationError(f"Cannot load the model `{choice.model}`: {reason}", hint=hint) from error
