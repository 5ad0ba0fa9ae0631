"""The map has people, names and the words that set conversations apart."""

import memoradb


def kinds_in(items: list[dict]) -> dict[str, str]:
    with memoradb.open() as db:
        db.memory.store_all(items)
        return {topic.name: topic.kind for topic in db.memory.topics(mentions=True, limit=100).topics}


def test_a_habit_of_speech_is_no_topic_however_frequent():
    subjects = ["kiln", "ferry", "violin", "garden", "图书馆", "puppy"]
    items = []
    for subject in subjects:
        for turn, speaker in enumerate(["Ada", "bo", "user", "assistant"]):
            habit = "Amazing, what a blast!" if turn % 2 else "That is a zorp, as in New York."
            items.append({"content": f"{habit} The {subject}, {turn}", "speaker": speaker, "session": subject})
    assert kinds_in(items) == {"Ada": "person", "bo": "person", "New York": "name"} | dict.fromkeys(subjects, "word")


def test_words_are_found_in_text_without_spaces():
    texts = ["我今天去图书馆看书", "图书馆周末关门", "她在图书馆工作"]
    assert list(kinds_in([{"content": text} for text in texts])) == ["图书馆"]


def test_a_chat_without_sessions_is_judged_in_stretches():
    subjects = ["kiln", "ferry", "violin", "garden"]
    texts = [f"The {subject} is amazing, {turn}" for subject in subjects for turn in range(20)]
    assert kinds_in([{"content": text, "speaker": "Ada"} for text in texts]).keys() == {"Ada", *subjects}


def test_a_name_keeps_its_place_on_the_map_when_it_becomes_a_rare_tag():
    with memoradb.open() as db:
        db.memory.store_all([{"content": f"No. {n} is for Ingrid", "concepts": f"tag {n // 2}"} for n in range(20)])
        db.memory.store("She likes tea", about="Ingrid")
        assert "Ingrid" in [topic.name for topic in db.memory.topics(mentions=True, limit=3).topics]


def test_a_tag_in_the_plural_is_offered_once_with_its_singular():
    with memoradb.open() as db:
        memory = db.memory
        memory.store_all([{"content": f"Andrea has new ideas for the space, {n}"} for n in range(3)])
        memory.store("Keep them apart", about=["spaces", "news", "Andreas"])
        sizes = {topic.name: topic.memories for topic in memory.topics(mentions=True, limit=100).topics}
        assert (sizes["space"], sizes["news"], sizes["Andreas"]) == (4, 1, 1) and "spaces" not in sizes
        for search in ("spa", "space", "spaces"):
            assert [topic.name for topic in memory.topics(mentions=True, search=search).topics] == ["space"]
        page = memory.topic("space")
        assert (page.total, page.tags, memory.topic("Andrea").total) == (4, {"spaces": 1}, 3)
