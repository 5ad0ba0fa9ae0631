"""The ways in which a word is said in private, or said and then erased. Each text is about the life's fact."""

import json

from tests.exchange.claude_records import Transcript
from tests.released.running import release_process

BARE = "Don't remember that."


def _with(fact, word):
    return f"{fact.question} Ask {word}."


def _session(computer, prompt, stored, *later):
    """Import a session whose first turn stores a text. Return the selections of that memory and of the session."""
    session, memory = computer.session(), computer.keep(stored)
    session.prompt(prompt)
    result = json.dumps({"id": memory.id, "status": memory.status})
    session.call("mcp__memoradb__store_memory", result, given={"content": stored})
    session.reply("Noted.")
    computer.read(session.path)
    for text in later:
        session.turn(text, "OK.")
        computer.read(session.path)
    return {"ids": memory.id}, {"session": f"captured:{session.name}"}


def _added(computer, *prompts):
    session = computer.new_name()
    for prompt in prompts:
        computer.memory.add([prompt, {"role": "assistant", "content": "OK."}], session=session)


def _stored(computer, *prompts):
    session = computer.new_name()
    for prompt in prompts:
        computer.keep(prompt, speaker="user", session=session)
        computer.keep(f"OK, {computer.new_name()}.", speaker="assistant", session=session)


PRIVATE_WAYS = {
    "private turn": lambda pc, word: _session(pc, f"<private>{word}</private>", _with(pc.fact, word)),
    "turn taken back": lambda pc, word: _session(pc, _with(pc.fact, word), f"The contact is {word}", BARE),
    "add": lambda pc, word: _added(pc, f"Off the record: {_with(pc.fact, word)}"),
    "add taken back": lambda pc, word: _added(pc, _with(pc.fact, word), BARE),
    "store": lambda pc, word: _stored(pc, f"Off the record: {_with(pc.fact, word)}"),
    "store taken back": lambda pc, word: _stored(pc, _with(pc.fact, word), BARE),
}


def _in_a_turn_and_a_file(computer, word):
    _session(computer, _with(computer.fact, word), f"The contact is {word}")
    computer.write(f"{computer.new_name()}/CLAUDE.md", f"- Write to {word} first\n")
    computer.export()
    return {"text": word}


ERASURES = {
    "id": lambda pc, word: _session(pc, _with(pc.fact, word), f"There is a contact, {pc.new_name()}")[0],
    "session": lambda pc, word: _session(pc, _with(pc.fact, word), f"There is a helper, {pc.new_name()}", word)[1],
    "text": _in_a_turn_and_a_file,
}
"""Each says a word, and returns the selection that erases it."""


def write_earlier_store(release, folder, fact, private, erased):
    """Let a release store a private word and erase another. Return the transcripts that it has imported."""
    folder.mkdir()
    sessions = by_session, by_text, taken_back = [Transcript(folder, name) for name in "abc"]
    by_text.count, taken_back.count = 30, 60
    for session in (by_session, by_text):
        session.prompt(f"Draft the offer for customer-{session.name}")
        session.reply(f"I will offer {erased}.")
        session.refuse("offer.md", f"No, customer-{session.name} gets less than {erased}")
        session.reply("It is drafted.")
    taken_back.turn(_with(fact, private), "Noted.")
    taken_back.turn(BARE, "OK.")
    with release_process(release, folder) as evaluate:
        importing = "__import__('importlib').import_module('memoradb.exchange.importing')"
        for session in sessions:
            evaluate(f"{importing}.import_source(db, {str(session.path)!r})")
        for speaker, text in (("user", f"Off the record: {_with(fact, private)}"), ("assistant", "Understood.")):
            evaluate(f"db.memory.store({text!r}, speaker={speaker!r}, session='chat')")
        evaluate("db.memory.erase(session='captured:a'), db.memory.erase(text='customer-b')")
    (folder / "old").rename(folder / "store")
    return [session.path for session in sessions]
