"""A chatbot with a memory for each user, kept in ./chatbot-memory. A key, if needed, is read from OPENAI_API_KEY.

python examples/chatbot.py ada http://localhost:11434/v1 llama3.2
"""

import json
import os
import sys
import uuid
from urllib.request import Request, urlopen

import memoradb

user, address, model = sys.argv[1:] if len(sys.argv) == 4 else sys.exit(__doc__)
headers = {"Content-Type": "application/json", "Authorization": f"Bearer {os.environ.get('OPENAI_API_KEY', 'none')}"}
session, history = str(uuid.uuid4()), []

with memoradb.open("chatbot-memory") as db:
    print(f"Hello, {user}. Type a message, or Ctrl-D to leave.")
    for line in filter(None, map(str.strip, sys.stdin)):
        system = {"role": "system", "content": f"Be helpful.\n{db.memory.context(line, space=user, recent=True).text}"}
        history.append({"role": "user", "content": line})
        body = json.dumps({"model": model, "messages": [system, *history[-19:]]}).encode()
        try:
            with urlopen(Request(f"{address.rstrip('/')}/chat/completions", body, headers), timeout=300) as response:
                history.append(json.load(response)["choices"][0]["message"])
        except (OSError, ValueError, LookupError) as error:
            sys.exit(f"No answer from a model at {address}: {error}")
        print(history[-1]["content"])
        db.memory.add(history, space=user, session=session)  # only the new messages are stored
