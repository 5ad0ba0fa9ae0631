"""A model's folder, as sentence-transformers saves it."""

import json
import re

import msgspec
import numpy as np
import pytest

import memoradb
from memoradb.assistants.doctor import _model_advice
from memoradb.cli.reembed import choose
from memoradb.core.errors import ConfigurationError
from memoradb.memory.embed.choice import Choice
from memoradb.memory.embed.models import Model, pinned
from memoradb.memory.operations.embedding import reembed
from tests.server.served import serve

pytest.importorskip("tokenizers")
EMBED, LONG = "RETURN ai.embedding($text)", {"text": "a a a a b b b"}


def write(folder, name, content):
    (folder / name).parent.mkdir(parents=True, exist_ok=True)
    (folder / name).write_text(json.dumps(content), "utf-8")


@pytest.fixture
def folder(tmp_path):
    """A model without layers, whose saved length is 4 of its 16 positions."""
    folder = tmp_path.resolve() / "model"
    sizes = {"max_position_embeddings": 16, "num_hidden_layers": 0, "layer_norm_eps": 1e-12}
    write(folder, "config.json", {"model_type": "bert", "hidden_act": "gelu", **sizes})
    write(folder, "modules.json", [])
    write(folder, "sentence_bert_config.json", {})
    write(folder, "1_Pooling/config.json", {"pooling_mode": "mean"})
    write(folder, "tokenizer_config.json", {"model_max_length": 4})
    words = {"type": "WordPiece", "vocab": {"?": 0, "a": 1, "b": 2}, "unk_token": "?"}
    words |= {"continuing_subword_prefix": "##", "max_input_chars_per_word": 100}
    write(folder, "tokenizer.json", {"version": "1.0", "pre_tokenizer": {"type": "BertPreTokenizer"}, "model": words})
    shapes = {f"{kind}_embeddings.weight": (16, 8) for kind in ("word", "position", "token_type")}
    entries, numbers = {}, b""
    for name, shape in (shapes | {"LayerNorm.weight": (8,), "LayerNorm.bias": (8,)}).items():
        start = len(numbers)
        numbers += np.sin(start + np.arange(np.prod(shape)) ** 2).astype("<f4").tobytes()
        entries[f"embeddings.{name}"] = {"dtype": "F32", "shape": shape, "data_offsets": [start, len(numbers)]}
    header = json.dumps(entries).encode()
    (folder / "model.safetensors").write_bytes(len(header).to_bytes(8, "little") + header + numbers)
    return folder


def test_the_saved_prompts_are_defaults_and_count_in_the_revision(folder):
    before = pinned(Choice(str(folder)))
    write(folder, "config_sentence_transformers.json", {"prompts": {"query": "a ", "document": "b "}})
    after = pinned(Choice(str(folder)))
    assert (after.question_prefix, after.memory_prefix) == ("a ", "b ") and pinned(after) == after
    assert pinned(Choice(str(folder), question_prefix="own ")).question_prefix == "own "
    with pytest.raises(ConfigurationError, match="files have changed"):
        Model(before).embed_many(["a"])


def test_an_earlier_choice_keeps_its_vectors_until_the_advice_of_the_doctor_is_followed(folder, tmp_path):
    store = tmp_path / "store"

    def advice():
        return _model_advice(lambda: memoradb.open(store), str(store))

    earlier = Choice(str(folder), pinned(Choice(str(folder))).files_revision)
    with memoradb.open(store) as db:
        db.memory.run(reembed, msgspec.structs.asdict(earlier))
        whole = db.execute(EMBED, LONG)
        assert not whole.summary.notifications
    with serve(path=store, embedding_model=str(folder)) as served, memoradb.connect(served.wire_url) as client:
        assert client.execute(EMBED, LONG).value() == whole.value()
    assert re.search("memory reembed .*model", advice())
    with memoradb.open(store) as db:
        choose(db, str(folder))
        cut, fitting = db.execute(EMBED, LONG), db.execute(EMBED, {"text": "a a a a"})
        assert cut.value() == fitting.value() != whole.value() and not fitting.summary.notifications
        assert "first 7 characters" in cut.summary.notifications[0].description
    assert advice() is None
