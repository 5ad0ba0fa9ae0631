"""Small exports of chat, note and calendar apps, in the layouts of real ones."""

import json


def activity_page(*cells, product="Gemini Apps"):
    entries = (
        f'<div class="outer-cell mdl-cell"><div class="mdl-grid"><div class="header-cell mdl-cell"><p>{product}<br></p>'
        f'</div><div class="content-cell mdl-cell">{cell}<br></div><div class="content-cell"></div>'
        '<div class="content-cell"><b>Why is this here?</b></div></div></div>'
        for cell in cells
    )
    return f"<html><head><style>{'p{}' * 50_000}</style></head><body>{''.join(entries)}</body></html>"


def calendar(*events):
    body = "".join(
        f"BEGIN:VEVENT\nUID:{uid}\nDTSTAMP:20250101T000000Z\n{event}\nEND:VEVENT\n" for uid, event in enumerate(events)
    )
    return f"BEGIN:VCALENDAR\nX-WR-TIMEZONE:Europe/Rome\n{body}END:VCALENDAR\n"


def enex(*contents):
    notes = "".join(
        f"<note><title>Boat</title><created>20240321T091400Z</created><tag>sea</tag>\n<content><![CDATA[<en-note>{content}"
        "</en-note>]]></content><resource><data>AAAA</data></resource></note>\n"
        for content in contents
    )
    return f'<?xml version="1.0" encoding="UTF-8"?>\n<en-export>{notes}</en-export>'


def _posted(id, type, content):
    return {"id": id, "type": type, "timestamp": TIME, "isPinned": False, "content": content, "author": {"name": "Ada"}}


def _standard(uuid, text, **more):
    return {
        "uuid": uuid,
        "content_type": "Note",
        "created_at": TIME,
        "content": {"title": "Boat", "text": text, **more},
    }


TIME = "2024-03-21T09:14:00.250Z"
_RULE = "=" * 62
_KEEP = {"isTrashed": False, "userEditedTimestampUsec": 1711012440000000, "title": "Boat"}
_SUPER = {"root": {"type": "root", "children": [{"type": "paragraph", "children": [{"type": "text", "text": "Oak"}]}]}}

APP_EXPORTS = {
    "gemini-json": (
        {
            "MyActivity.json": json.dumps(
                [
                    {"header": "Gemini Apps", "title": "Used an Assistant feature", "time": TIME},
                    {
                        "header": "Gemini Apps",
                        "title": "Prompted Café?",
                        "time": TIME,
                        "safeHtmlItem": [{"html": "<p>Yes</p>"}],
                    },
                ]
            )
        },
        ["Café?", "Yes"],
    ),
    "gemini-html": (
        {
            "MyActivity.html": activity_page(
                'Prompted\xa0Café?<br>Attached 1 file.<br>- <a href="a">a.png</a><br>'
                "Mar 21, 2024, 10:14:00\u202fAM CET<br><p>Yes</p>"
            )
        },
        ["Café?", "Yes"],
    ),
    "discord-json": (
        {
            "general.json": json.dumps(
                {
                    "channel": {"id": "7", "name": "general"},
                    "messages": [_posted("1", "Default", "Café?"), _posted("2", "GuildMemberJoin", "Joined")],
                }
            )
        },
        ["Café?"],
    ),
    "discord-package": (
        {
            "README.txt": "Welcome",
            "messages/index.json": '{"7": "general"}',
            "messages/c7/channel.json": '{"id": "7"}',
            "messages/c7/messages.json": json.dumps([{"ID": 1, "Timestamp": TIME, "Contents": "Café?"}]),
            "messages/c8/messages.csv": "ID,Timestamp,Contents,Attachments\n"
            '4,2024-03-21 10:00:00,"Late, sorry",\n3,2024-03-21 09:00:00,Early,\n',
        },
        ["Café?", "Early", "Late, sorry"],
    ),
    "discord-text": (
        {
            "general.txt": f"{_RULE}\nGuild: C\nChannel: general\n{_RULE}\n\n[21-Mar-24 09:14 AM] Ada#0001\nCafé?\n\n"
            f"{{Reactions}}\nx\n\n[21-Mar-24 09:15 AM] Bo (pinned)\nYes\n\n{_RULE}\nExported 2 message(s)\n{_RULE}\n"
        },
        ["Café?", "Yes"],
    ),
    "line": (
        {
            "line.txt": "[LINE] Chat history with Bo\nSaved on: 22/03/2024, 10:00\n\nThu, 21/03/2024\n"
            '09:14\tAda\t"Café?\n22.03.2024"\n09:15\tBo\t[Photo]\n09:15\tCy joined.\n09:16\tBo\tYes\n'
        },
        ["Café?\n22.03.2024", "Yes"],
    ),
    "signal": (
        {"Bo/chat.md": "[2024-03-21 09:14:00] Ada: Café?\n(- Bo: x -)\n[2024-03-21 09:15:00] Bo: \n> Café?\n\nYes\n"},
        ["Café?", "Yes"],
    ),
    "evernote": (
        {
            "Notes.enex": enex(
                '<div><en-todo checked="true"/>Oars</div><div><en-todo/>Café</div><en-crypt>QUJD</en-crypt>'
            )
        },
        ["Boat\n[x] Oars", "Boat\n[ ] Café"],
    ),
    "calendar": (
        {"Club.ics": calendar("SUMMARY:Row\n ing\nDTSTART:20240321T081400Z\nRRULE:FREQ=WEEKLY\nLOCATION:Café\\, Ost")},
        ["Rowing, 21 March 2024 at 09:14 (Europe/Rome), repeated every Thursday\nPlace: Café, Ost"],
    ),
    "keep": (
        {
            "Übersicht.html": '<div class="service_tile_list">3GP, AAC</div>',
            "Keep/Labels.txt": "sea",
            "Keep/Boat.html": "<p>Mar 21, 2024</p><ul><li>☑ Oars</li></ul>",
            "Keep/Boat.json": json.dumps(_KEEP | {"listContent": [{"text": "Oars", "isChecked": True}]}),
            "Keep/Old.html": "<p>Gone</p>",
            "Keep/Old.json": json.dumps(_KEEP | {"isTrashed": True, "textContent": "Gone"}),
        },
        ["Boat\n[x] Oars"],
    ),
    "bear": (
        {
            "Boat.textbundle/text.md": "# Boat\nOak",
            "Boat.textbundle/info.json": json.dumps({"net.shinyfrog.bear": {"creationDate": TIME}}),
            "Old.textbundle/text.md": "Gone",
            "Old.textbundle/info.json": json.dumps({"net.shinyfrog.bear": {"trashed": 1}}),
        },
        ["Boat\nOak"],
    ),
    "simplenote": (
        {
            "source/notes.json": json.dumps(
                {"activeNotes": [{"id": "a", "content": "Boat 1/2\r\nOak", "creationDate": TIME}]}
            ),
            "Boat 12.txt": "Boat 1/2\nOak",
            "trash/Old.txt": "Gone",
        },
        ["Boat 1/2\nOak"],
    ),
    "standard-notes": (
        {
            "Standard Notes Backup and Import File.txt": json.dumps(
                {
                    "items": [
                        _standard("a", json.dumps(_SUPER)),
                        _standard("b", "Gone", trashed=True),
                        _standard("c", '[{"secret": "A"}]'),
                    ]
                }
            ),
            "Items/Note/Old-b.txt": "Gone",
        },
        ["Boat\nOak"],
    ),
}
"""The files of each export, and the texts of its memories, which are all of 21 March 2024."""
