"""A claim that is corrected, and a message that repeats it."""

from memoradb.core.caller import Caller
from memoradb.memql.options import Options

MODEL = Options(caller=Caller(is_model=True))
CLAIM, QUESTION = "The staging database listens on port {}", "Which port does the staging database listen on?"
SAID = f"{CLAIM.format(5544)}, and Priya has the keys."


def say(db, text, **fields):
    return db.memory.store(text, speaker="Bo", session="chat", **fields).id


def remind(db, prompt=QUESTION, **setting):
    call = "CALL memory.remind($prompt, $setting) YIELD text"
    return db.execute(call, {"prompt": prompt, "setting": setting}, options=MODEL).value()


def lines(text):
    return text.partition("overrule the above")[2].splitlines()[1:]


def corrected(db, old=5544, new=6655, **fields):
    id = db.memory.store(CLAIM.format(old), **fields).id
    db.memory.update(id, CLAIM.format(new))
    return id
