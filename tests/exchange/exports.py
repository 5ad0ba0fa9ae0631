"""Small exports in the shapes that other tools write."""

import io
import json
import zipfile

AT = "2024-05-01T10:00:00.000000Z"


def zipped(members, method=zipfile.ZIP_DEFLATED):
    packed = io.BytesIO()
    with zipfile.ZipFile(packed, "w", method) as archive:
        for name, content in members.items():
            archive.writestr(zipfile.ZipInfo(name), content, method)
    return packed.getvalue()


def node(parent, role, *parts, **more):
    content = {"content_type": "text", "parts": list(parts)}
    return {"parent": parent, "message": {"author": {"role": role}, "content": content, "create_time": 1.7e9, **more}}


def chat(id, *texts):
    mapping = {str(n + 1): node(str(n), ("user", "assistant")[n % 2], text) for n, text in enumerate(texts)}
    return {"id": id, "title": "Trip", "mapping": {"0": {"message": None}} | mapping, "current_node": str(len(texts))}


def said(id, parent, sender, text, **more):
    return {"uuid": id, "parent_message_uuid": parent, "sender": sender, "text": text, "created_at": AT, **more}


CHATGPT = chat("a", "Where is Malmö?", "In Sweden") | {"current_node": "5"}
CHATGPT["mapping"] |= {
    "3": node("2", "user", {"asset_pointer": "file"}, {"content_type": "audio_transcription", "text": "And this?"}),
    "4": node("3", "assistant", "search()", recipient="web"),
    "5": node("4", "user", content={"content_type": "user_editable_context", "user_profile": "I row"}),
    "6": node("1", "assistant", "In Denmark"),
}
CLAUDE = [
    said("1", "0", "human", "Typo"),
    said("2", "0", "human", "Café?", attachments=[{"file_name": "menu", "extracted_content": "Tea"}]),
    said("3", "2", "assistant", "Hm. Yes", content=[{"type": "thinking"}, {"type": "text", "text": "Yes"}]),
]
CALL = {"function": {"name": "send_message", "arguments": '{"message": "Hello"}'}}
LETTA = [
    {"role": "system", "content": "You are"},
    {"role": "user", "content": '{"type": "heartbeat"}'},
    {"role": "user", "content": [{"type": "text", "text": '{"type": "user_message", "message": "Hi"}'}]},
    {"role": "assistant", "content": "I should greet", "tool_calls": [CALL], "created_at": AT},
]
BLOCKS = [{"label": "human", "value": "Zoë"}]
AGENTS = {"agents": [{"name": "Sam", "messages": LETTA}], "blocks": BLOCKS}
MEM0 = {"id": "1", "memory": "Likes crêpes", "user_id": "ada", "categories": ["food"], "created_at": AT}

EXPORTS = {
    "chatgpt": ([CHATGPT], ["I row", "Where is Malmö?", "In Sweden", "And this?"]),
    "claude": ([{"uuid": "c", "chat_messages": CLAUDE}], ["Café?", "menu\nTea", "Yes"]),
    "project": (
        {"uuid": "p", "name": "Boat", "prompt_template": "Be brief", "docs": [{"filename": "hull", "content": "Oak"}]},
        ["Boat\nBe brief", "hull\nOak"],
    ),
    "memories": ([{"conversations_memory": "**Job**\n\nCook", "project_memories": {"p": "Oak"}}], ["Job\nCook", "Oak"]),
    "mem0": (
        {"results": [MEM0], "relations": [{"source": "ada", "relationship": "lives_in", "destination": "rome"}]},
        ["Likes crêpes", "ada lives in rome"],
    ),
    "openmemory": ([{"id": s, "content": s, "state": s} for s in ("active", "deleted")], ["active"]),
    "letta": (AGENTS, ["Hi", "Hello", "human\nZoë"]),
    "letta-encoded": (json.dumps(AGENTS, indent=1), ["Hi", "Hello", "human\nZoë"]),
    "letta-old": ({"core_memory": BLOCKS, "messages": LETTA, "name": "Sam"}, ["Hi", "Hello", "human\nZoë"]),
    "passages": ([{"text": "Oak floats", "archive_id": "a"}], ["Oak floats"]),
}
"""Each export with the texts that it yields."""

SERVER_MEMORY = """\
{"type":"entity","name":"Zoë","entityType":"person","observations":["Likes tea","Rows"]}
{"type":"entity","name":"Acme","entityType":"company","observations":[]}
{"type":"relation","from":"Zoë","to":"Acme","relationType":"works_at"}"""
NOTE = """\
---
tags: [people, "#old friends"]
date: 2024-05-01
city: Malmö
---
# Ada
Knows [[people/Bo#Work|him]] and [her](Cy%20D.md). ![[face.png]] #rowing #12

## Code
```
# [[not a link]]

#include
```
"""

MAILBOX = b"""\
From bo@example.com Tue Mar  5 09:00:00 2024
From: =?iso-8859-1?Q?B=F6=2C_Berg?= <bo@example.com>
Subject: Re: Boat
Date: Tue, 5 Mar 2024 10:00:00 +0100
Message-ID: <2@example.com>
In-Reply-To: <1@example.com>
Content-Type: text/html; charset=iso-8859-1
Content-Transfer-Encoding: quoted-printable

<style>p {}</style><p>Caf=E9 &amp; oars</p><div>On 4 March, Ada wrote:</div><blockquote>Oak<br>floats</blockquote>

From ada@example.com Mon Mar  4 09:00:00 2024
From: Ada <ada@example.com>
Subject: Boat
Date: Mon, 4 Mar 2024 09:00:00 +0000
Message-ID: <1@example.com>
Content-Type: multipart/mixed; boundary=x

--x

Oak floats.
>From here on, we row.

From now on: daily
--\x20
Ada, Acme
--x
Content-Type: image/png

AAAA
--x--

From ada@example.com Wed Mar  6 09:00:00 2024
Received: from elsewhere
From: Ada <ada@example.com>
Subject: Re: Boat
In-Reply-To: <2@example.com>

On 5 March, Bo
<bo@example.com> wrote:
> Oars

Pay me

-----Original Message-----
Oars

From x Wed Mar  6 09:00:00 2024
X-Gmail-Labels: Spam,Unread
From: x

Win
"""
