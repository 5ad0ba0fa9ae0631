"""README's first example works by capture alone, through the processes that ``memoradb install`` sets up."""

import os
import runpy
from pathlib import Path
from types import SimpleNamespace

import psutil
import pytest

from tests.memory.embed.models import downloads
from tests.repositories import a_repository
from tests.waiting import eventually

DEMO = SimpleNamespace(**runpy.run_path(str(Path(__file__).parents[2] / "examples/three_sessions.py")))
REMARK = "Ines is allergic to walnuts and hazelnuts."
UNRELATED = ("Explain how a binary heap works", "Each parent is smaller than its children.")
IS_EMBEDDED = "MATCH (m:Memory) RETURN count(m.embedding) = count(m)"


def share_model_cache(home):
    """Let a home's processes download as this one does, and into the same folder."""
    from huggingface_hub.constants import HF_HUB_CACHE

    for name, value in os.environ.items():
        if name.startswith(("HF_", "SSL_CERT_")) or name.upper().endswith(("_PROXY", "_CA_BUNDLE")):
            home.environment[name] = value
    home.environment["HF_HUB_CACHE"] = HF_HUB_CACHE


def play(home, folder, *turns):
    """Play a session until it is captured. Return what the assistant was told with each prompt."""
    session = DEMO.Session(home, folder)
    session.start()
    told = [session.turn(prompt, reply) for prompt, reply in turns]
    home.wait_for_capture(turns[-1][0])
    return told


def processes_of(home):
    found = []
    for process in psutil.process_iter(["environ", "cmdline"]):
        if (process.info["environ"] or {}).get("HOME") == str(home.path):
            found.append(process.info["cmdline"])
    return found


@pytest.mark.parametrize("model", [None, pytest.param("english", marks=[downloads, pytest.mark.timeout(900)])])
@pytest.mark.parametrize("place", ["home", "repository"])
def test_a_remark_comes_back_with_a_first_prompt_and_with_a_later_one(place, model):
    with DEMO.temporary_home() as home:
        folder = home.path
        if place == "repository":
            folder = a_repository(home.path / "shop", "https://example.org/shop.git")
        options = []
        if model:
            share_model_cache(home)
            options = ["--model", model]
        home.memoradb("install", "claude-code", "--yes", "--capture", *options)

        play(home, folder, (REMARK, "Understood."))
        if model:
            eventually(lambda: "true" in home.memoradb("query", "--format", "csv", IS_EMBEDDED))

        (first,) = play(home, folder, (DEMO.PROMPT, "How about a lemon cake?"))
        assert REMARK in first
        # That session is captured too. Its request matches the next one best, and must not displace the remark.
        unrelated, later = play(home, folder, UNRELATED, (DEMO.PROMPT, "How about a carrot cake?"))
        assert REMARK in later and REMARK not in unrelated
    assert not processes_of(home)
