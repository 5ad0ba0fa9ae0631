"""Read the events, tasks and journal entries of an iCalendar file (RFC 5545), with the library ``icalendar``.

A series is one memory that states its rule. It is never expanded, so one without an end costs no more than an event.
"""

from __future__ import annotations

import re
import warnings
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from datetime import UTC, date, datetime, timedelta, tzinfo
from pathlib import PurePath
from typing import Any, Final
from zoneinfo import ZoneInfo

from memoradb.documents.outlines import parts
from memoradb.documents.pages import Unreadable, markdown_of
from memoradb.memory.model.conversation import Kind
from memoradb.memory.transfer.declarations import Document

from .calendar_words import listed, rule_in_words, span_in_words
from .documents import Reading

_BEGIN: Final = re.compile(r"^(?=BEGIN:(VEVENT|VTODO|VJOURNAL|VTIMEZONE)$)", re.MULTILINE | re.IGNORECASE)
_STATES: Final = {"CANCELLED": "Cancelled", "TENTATIVE": "Tentative", "COMPLETED": "Done"}
_STAMPS: Final = ("LAST-MODIFIED", "CREATED", "DTSTAMP")
_UID_LENGTH_MIN: Final = 20
"""Shorter ids are mostly counters, which other calendars repeat."""


def is_calendar(head: str) -> bool:
    """Return whether a text starts like a calendar."""
    return bool(re.match(r"\s*BEGIN:VCALENDAR", head, re.IGNORECASE))


def entries(text: str, reading: Reading) -> Iterator[Document]:
    """Yield a document for each entry. They are parsed one by one, so that an invalid one costs no other."""
    from icalendar import Component

    unfolded = re.sub(r"\n[ \t]", "", re.sub(r"[\r\n]+", "\n", text))
    head, *rest = _BEGIN.split("\n".join(line.rstrip() for line in unfolded.split("\n")))
    calendar, report = _Calendar(head, reading), reading.report
    report.read["calendars"] += 1
    for kind, block in zip(rest[::2], rest[1::2], strict=True):
        if kind.upper() == "VTIMEZONE":  # the rules of a zone can recur without bounds too; its name is enough
            continue
        try:
            if not (end := re.search(f"^END:{kind}$", block, re.MULTILINE | re.IGNORECASE)):
                raise ValueError(f"END:{kind} is missing")
            with warnings.catch_warnings(action="ignore"):  # of zones that it finds by the end of their names
                document = calendar.document(Component.from_ical(block[: end.end()]))
        except (ValueError, TypeError, LookupError, AttributeError, OverflowError, OSError, Unreadable) as error:
            summary = re.search("^SUMMARY[^:\n]*:(.{0,60})", block, re.MULTILINE)
            where = f"{reading.place}, {summary[1]}" if summary else reading.place
            report.failed.add("invalid entries of calendars", f"{where}: {error!s:.100}")
        else:
            yield document
    if "END:VCALENDAR" not in (rest[-1] if rest else head).upper():
        report.failed.add("exports that lack their last line", reading.place)


class _Calendar:
    def __init__(self, head: str, reading: Reading) -> None:
        settings = dict(re.findall(r"^X-WR-(\w+)[^:\n]*:(.*)", head, re.MULTILINE))
        self._reading, self._seen = reading, Counter[object]()
        self._name = settings.get("CALNAME") or PurePath(reading.origin).stem
        self._zone: tzinfo = UTC
        """Google writes times in UTC, and names the zone in which it shows them."""
        with suppress(LookupError, ValueError, OSError):
            self._zone = ZoneInfo(settings["TIMEZONE"])

    def document(self, entry: Any) -> Document:
        """Convert an entry. A long description continues in further items."""
        reading = self._reading
        for name, problem in entry.errors:
            if name in _STAMPS:  # Google writes the year 0 for an unknown one
                entry.pop(name, None)
                continue
            reading.report.failed.add("invalid parts of records", f"{reading.place}: {name or ''} {problem:.100}")
        heading = self._heading(entry)
        options: dict[str, Any] = {"concepts": [str(name) for name in entry.categories]}
        organizers = _values(entry, "ORGANIZER")
        kind = Kind.NOTES if organizers else Kind.CLIPPING  # the events of a feed have none
        for organizer in organizers:  # anybody can send an invitation
            if not reading.is_me(_address(organizer), _person(organizer)):
                kind, options["speaker"] = Kind.CLIPPING, _person(organizer)
        texts = [f"{heading}\n{part}" for part in parts("\n".join(self._details(entry)))] or [heading]
        items = [reading.item("calendar", text, self._known_at(entry), **options) for text in texts]
        uid = _text(entry, "UID")
        same = uid or heading, len(uid) < _UID_LENGTH_MIN and self._name, str(self._time(entry, "RECURRENCE-ID"))
        self._seen[same] += 1
        revised = self._time(entry, "LAST-MODIFIED")
        id = "calendar", same, self._seen[same]
        return reading.document(items, id=id, revised=revised and revised.isoformat(), kind=kind)

    def _heading(self, entry: Any) -> str:
        start, end = self._time(entry, "DTSTART"), self._time(entry, "DTEND")
        if start and not end and "DURATION" in entry:
            end = start + entry["DURATION"].dt
        if end and not isinstance(end, datetime):
            end -= timedelta(days=1)  # the end is exclusive
        state = _STATES.get(_text(entry, "STATUS").upper())
        if not state and entry.name == "VTODO":
            state = "Done" if "COMPLETED" in entry else "To do"
        summary = " ".join(_text(entry, "SUMMARY").split()) or "Untitled"
        words = [f"{state}: {summary}" if state else summary]
        if start:
            zone = self._zone_name(entry, "DTSTART")
            if (
                isinstance(start, datetime)
                and isinstance(end, datetime)
                and zone != self._zone_name(entry, "DTEND")
                and "DTEND" in entry
            ):
                words.append(f"{self._moment(entry, 'DTSTART')} to {self._moment(entry, 'DTEND')}")
            else:
                words.append(span_in_words(start, end) + zone)
            words += [rule_in_words(rule, start) for rule in _values(entry, "RRULE") if rule]
            words += [f"but not {rule_in_words(rule, start)}" for rule in _values(entry, "EXRULE")]
        if "DUE" in entry:
            words.append(f"due {self._moment(entry, 'DUE')}")
        return ", ".join(words)

    def _details(self, entry: Any) -> Iterator[str]:
        if self._time(entry, "RECURRENCE-ID") not in (None, self._time(entry, "DTSTART")):
            has_range = "RANGE" in entry["RECURRENCE-ID"].params
            yield f"Moved from {self._moment(entry, 'RECURRENCE-ID')}{', as are the later ones' if has_range else ''}"
        for name, label in (("RDATE", "Also on"), ("EXDATE", "Not on")):
            days: list[str] = []
            for value in _values(entry, name):
                days += [span_in_words(self._local(day.dt)) for day in value.dts]
            if days:
                yield f"{label} {'; '.join(days)}"
        if place := _text(entry, "LOCATION"):
            yield f"Place: {place}"
        if attendees := _values(entry, "ATTENDEE"):
            yield f"With {listed([_person(attendee) for attendee in attendees])}"
        description = _text(entry, "DESCRIPTION")
        if re.search(r"<br ?/?>|</(?:a|p|b|li|div|span)>", description):  # as Google writes it
            description = markdown_of(description.replace("\n", "<br>")).strip()
        yield from filter(None, (description, _text(entry, "URL")))

    def _known_at(self, entry: Any) -> datetime | None:
        """Return the start of a past entry, or else when it was written: a memory dated ahead would not hold yet."""
        start = self._time(entry, "DTSTART")
        stamps = [self._time(entry, name) for name in _STAMPS]
        written = [stamp for stamp in stamps if stamp and stamp.year > 1970]
        if not written:
            return None
        is_past = start and start.year > 1970 and start.toordinal() < max(stamp.toordinal() for stamp in written)
        return datetime.fromisoformat((start if start and is_past else written[0]).isoformat())

    def _moment(self, entry: Any, name: str) -> str:
        return span_in_words(self._local(_values(entry, name)[0].dt)) + self._zone_name(entry, name)

    def _zone_name(self, entry: Any, name: str) -> str:
        if not isinstance(time := self._time(entry, name), datetime):
            return ""
        zone = time.tzinfo or _values(entry, name)[0].params.get("TZID")
        return f" ({zone})" if zone else ""

    def _time(self, entry: Any, name: str) -> date | None:
        values = _values(entry, name)
        return self._local(values[0].dt) if values else None

    def _local(self, time: Any) -> date:
        if isinstance(time, tuple):  # a period
            time = time[0]
        return time.astimezone(self._zone) if isinstance(time, datetime) and time.tzname() == "UTC" else time


def _values(entry: Any, name: str) -> list[Any]:
    found = entry.get(name, [])
    return found if isinstance(found, list) else [found]


def _text(entry: Any, name: str) -> str:
    return "\n".join(map(str, _values(entry, name))).strip()


def _address(person: Any) -> str:
    return re.sub("(?i)^mailto:", "", str(person))


def _person(person: Any) -> str:
    name = person.params.get("CN") or _address(person)
    name = name if isinstance(name, str) else ",".join(name)
    return f"{name} (declined)" if person.params.get("PARTSTAT") == "DECLINED" else name
