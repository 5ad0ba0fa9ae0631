"""Measure what a model's cosines mean. Unrelated texts score about 0.05 with some models and 0.75 with others."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from .embedder import EmbeddingFunction, vectors_of

_ANSWERS: Final = {
    "What was the weather like?": "It rained all day.",
    "Which film did we see?": "We watched Casablanca at the cinema.",
    "Why did the software crash?": "The program ran out of memory.",
    "What footwear did she purchase?": "Anna bought leather boots.",
    "Who won the election?": "Most voters chose the mayor again.",
    "Where do I worship?": "I go to church on Sundays.",
    "How much does he earn?": "His salary is 50,000 dollars.",
    "Which peak did they reach?": "The hikers climbed Mount Fuji.",
    "When is my dental appointment?": "I have my teeth checked tomorrow.",
    "What did the court decide?": "The judge found him guilty.",
}
_UNRELATED: Final = """\
How do earthquakes happen?
Add comments to this function.
Translate this sentence into Latin.
What is the square root of 1369?
Write a limerick about a lighthouse.
Explain the causes of the fall of the Roman Empire.
Why is the sky blue?
Rewrite this paragraph so that it sounds more formal.
Sort this list in descending order and remove the duplicates.
Who invented the printing press?
What is the difference between a virus and a bacterium?
Write a short story about a robot that learns to paint.
How does a nuclear reactor work?
Write a regular expression that matches a postal code.
Give me five names for a fantasy kingdom.
What is the capital of Mongolia?
Prove that there are infinitely many primes.
Summarise the following article in three sentences.
Can you tell me a joke?
What does the word ephemeral mean?
How are laws passed in a parliament?
Convert 70 degrees Fahrenheit to Celsius.
Pretend that you are a pirate and greet me.
How do central banks control inflation?
Check this text for spelling and grammar mistakes.
What is the time complexity of binary search?
Describe the life cycle of a star.
Write a slogan for a company that sells ladders.
Are you conscious, and do you have feelings?
How many moons does Jupiter have?
Draft an introduction for an essay on the Industrial Revolution.
Why does iron rust?
Make a table of the ten longest rivers.
What are the arguments for and against free will?
How does a neural network learn?
Solve this equation for x, step by step.
Which is heavier, a litre of water or a litre of oil?
Continue the text from where it stops.
How do bees find their way back to the hive?
List the main exports of Chile.
""".splitlines()
"""Prompts that need no memory. How close a store comes to them is how close it comes to any prompt by chance."""
SAMPLES: Final = (*_ANSWERS, *_ANSWERS.values(), *_UNRELATED)
"""All texts that ``scale_of`` embeds."""


class Scale(NamedTuple):
    """The typical cosines of a question with an unrelated text, and with an answer in other words."""

    unrelated: float
    related: float
    probes: NDArray[np.float32]
    """The vectors of some prompts on unrelated matters."""


def scale_of(embed_questions: EmbeddingFunction, embed_memories: EmbeddingFunction) -> Scale | None:
    """Measure an embedder on a few fixed sentences. Return None if it does not recognise answers in other words."""
    cosines = cosines_of(_ANSWERS, embed_questions, embed_memories)
    if cosines.related - cosines.unrelated <= max(2 * cosines.spread, 0.01):
        return None
    return Scale(cosines.unrelated, cosines.related, vectors_of(embed_questions, _UNRELATED))


class Sample(NamedTuple):
    """The cosines of some questions: the mean and spread with the others' answers, and the median with their own."""

    unrelated: float
    spread: float
    related: float


def cosines_of(
    answers: Mapping[str, str], embed_questions: EmbeddingFunction, embed_memories: EmbeddingFunction
) -> Sample:
    """Embed some questions and their answers, and compare them."""
    cosines = np.inner(vectors_of(embed_questions, answers), vectors_of(embed_memories, answers.values()))
    others = cosines[~np.eye(len(answers), dtype=np.bool_)]
    return Sample(float(others.mean()), float(others.std()), float(np.median(cosines.diagonal())))
