"""Five weeks of what four assistants remember about Robin Example. All people, places and events are made up.

The phone was told that the last ferry leaves at 21:40, and a later mail says 20:10: a wrong answer to trace and correct
in the window. The memories are dated back, but the log and the record of questions show the time of loading.
"""

from __future__ import annotations

from datetime import datetime, timedelta
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from memoradb.core.origin import Origin
from memoradb.memory.memory import Memory
from memoradb.memory.operations.remind import remind
from memoradb.memql.options import Options

if TYPE_CHECKING:
    from memoradb.database import Database

CHAT, CODE, MAIL, PHONE, OWNER = "Desktop chat", "Code editor", "Mail", "Phone", "window"
FERRY_QUESTION: Final = "When does the last ferry leave the island?"
CAKE_PROMPT: Final = "Plan a cake for Ines"


def _item(content: str, names: str, **options: Any) -> dict[str, Any]:
    """Return an item for ``store_all``. Capitalised ``names`` are entities, and the others concepts."""
    about = [name for name in names.split(", ") if not name.islower()]
    return {"content": content, "about": about, "concepts": list(filter(str.islower, names.split(", ")))} | options


_said = partial(_item, source="user_input", speaker="Robin", role="person")
_likes = partial(_said, type="preference")
_decided = partial(_said, type="decision")
_plans = partial(_said, type="intention")
_concluded = partial(_item, source="llm_inference", role="assistant")
_noticed = partial(_item, source="system_observation")
_read = partial(_item, source="external_tool")


def load(database: Database) -> None:
    """Store the memories, and ask the questions, as their clients would."""
    story = _Story(database)
    story.earlier_weeks()
    story.last_week()
    story.since_yesterday()


class _Story:
    def __init__(self, database: Database) -> None:
        self._database = database
        self._now = datetime.fromisoformat(database.execute("RETURN toString(datetime())").value())
        self._last_ferry = partial(
            _read,
            names="ferry, timetable",
            subject="Gull Island",
            predicate="last ferry",
            functional=True,
            valid_from=self._now - timedelta(days=30),
        )

    def _as(self, client: str) -> Memory:
        return Memory(partial(self._database.execute, options=Options(origin=Origin(client))))

    def _talk(self, client: str, days_ago: float, session: str, *items: dict[str, Any]) -> list[str]:
        """Store a conversation's memories, two minutes apart, and return their ids."""
        start = self._now - timedelta(days=days_ago)
        dated = [item | {"session": session, "at": start + timedelta(minutes=2 * i)} for i, item in enumerate(items)]
        return [stored.id for stored in self._as(client).store_all(dated)]

    def _session(self, client: str, *prompts: str) -> None:
        """Brief a session and remind it with each prompt, as the client's hook would."""
        hook = self._as(f"{client} hook")
        hook.briefing(session=client)
        for prompt in prompts:
            hook.run(remind, {"prompt": prompt, "session": client})

    def earlier_weeks(self) -> None:
        introduction, *_ = self._talk(
            CHAT,
            35,
            "Getting to know each other",
            _said("Robin Example is a made-up person, and so is everyone else in this sample.", "Robin"),
            _said("Robin builds the booking service of Example Ferries.", "Robin, work, ferry, booking"),
            _said("Robin lives above the bakery in Northhaven.", "Robin, Northhaven, home"),
            _said("Ines is Robin's sister. She runs the bird station on Gull Island.", "Ines, family, Gull Island"),
            _likes("Wants mails in three sentences at most, with the question first.", "writing, work"),
            _likes("Uses the 24-hour clock and metric units.", "writing"),
        )
        port, *_ = self._talk(
            CODE,
            31.1,
            "Setting up the booking service",
            _noticed("The ticket service on staging listens on port 9001.", "booking, staging"),
            _decided("Prices are stored as whole cents, never as floats.", "booking, payments, database"),
            _decided("Departures are stored in UTC and shown in harbour time.", "booking, timetable, database"),
            _noticed("The tests need a local database, which `make db` starts.", "testing, database", type="skill"),
            _said("Tomas reviews every change that touches refunds.", "Tomas, payments, work"),
            _likes("Never release on a Friday: the weekend boats sell out then.", "releases, booking, ferry"),
        )
        self._talk(
            CHAT,
            26.6,
            "Is there a boat after dinner?",
            _said("Robin visits Ines on the island every second Sunday.", "Robin, Ines, family, Gull Island"),
            _said("Would like to stay for dinner and still get home that night.", "family, ferry, travel"),
            self._last_ferry("The last ferry from the island leaves at 21:40.", object="21:40"),
            _read("The crossing to Northhaven takes 50 minutes.", "ferry, timetable, Northhaven, travel"),
            _read("Bicycles travel free, but need a reservation.", "ferry, cycling, booking"),
            _said("Gets seasick below deck, so sits outside in any weather.", "ferry, health, travel"),
        )
        nuts, *_ = self._talk(
            PHONE,
            20.7,
            "What to cook for Ines",
            _said("Ines is allergic to walnuts and hazelnuts.", "Ines, food, health", importance=5),
            _said("Ines loves smoked mackerel with horseradish.", "Ines, food"),
            _said("The oven at home runs about 20 degrees too hot.", "home, food"),
            _read("The fish market closes at 13:00 on Saturdays.", "food, Northhaven"),
            _plans("Wants to give Ines binoculars for her fortieth birthday.", "Ines, family, birds"),
        )
        self._as(OWNER).pin(introduction)
        self._as(OWNER).lock(nuts, reason="Too important to be changed by an assistant.")
        self._as(CODE).recall("Which port does the ticket service use?", limit=3)
        self._talk(
            CODE,
            15,
            "Seats sold twice",
            _noticed("Two buyers got the same seat when they paid within one second.", "booking, bugs, payments"),
            _concluded("The cause was a missing unique index on departure and seat.", "bugs, database"),
            _decided("A seat is held for ten minutes while its buyer pays.", "booking, payments"),
            _likes("Every bug fix starts with a test that fails.", "testing, bugs"),
            _said("Priya at the harbour office answers passengers' complaints.", "Priya, work, ferry"),
            _noticed("Staging is reset every night at 03:00.", "staging, testing"),
        )
        self._as(CODE).update(
            port, "The ticket service on staging listens on port 9010.", reason="Two digits were swapped."
        )

    def last_week(self) -> None:
        choir, parcel, *_ = self._talk(
            MAIL,
            8,
            "Sorting the inbox",
            _read("Choir practice is on Tuesdays at 19:00.", "choir"),
            _read("A parcel is waiting at the kiosk.", "home, Northhaven"),
            _read("The choir gives its next concert in the island's chapel.", "choir, Gull Island"),
            _read("Priya needs the passenger figures by the fifth of each month.", "Priya, work, ferry"),
            _read("The landlord will replace the kitchen window next month.", "home"),
            _read("Ines counted 212 puffins, more than in any year before.", "Ines, birds, Gull Island"),
        )
        self._talk(
            CHAT,
            5.6,
            "A week by bicycle",
            _plans("Plans to cycle the coast road with Tomas in June.", "cycling, travel, Tomas"),
            _likes("Sixty kilometres a day is enough.", "cycling, travel"),
            _said("Robin's left knee hurts on long climbs.", "Robin, cycling, health"),
            _likes("Takes a night train rather than a flight.", "travel"),
            _said("Tomas is a vegetarian.", "Tomas, food"),
            _said("Robin's neighbour Oskar feeds the cat during trips.", "Oskar, home, travel"),
        )
        self._talk(
            PHONE,
            3.1,
            "On the way to work",
            _said("Choir practice has moved to Thursdays at 19:30.", "choir", supersedes=choir),
            _said("Robin sings tenor, next to Oskar.", "Robin, Oskar, choir"),
            _plans("The bicycle needs new brake pads.", "cycling"),
            _likes("No meetings before 10:00.", "work"),
        )
        self._as(PHONE).forget(parcel, "archive", "Robin has collected it.")
        self._talk(
            CODE,
            2,
            "Refunds after a storm",
            _read("Sailings are cancelled from wind force 8.", "ferry, weather, timetable"),
            _decided("Cancelled sailings are refunded without a request.", "payments, booking, weather"),
            _read("The payment provider accepts 100 refunds a minute.", "payments"),
            _said("Priya writes the text message that stranded passengers get.", "Priya, writing, weather"),
            _noticed("Rolling back a release takes four minutes.", "releases"),
        )
        self._as(CHAT).recall("What is Ines allergic to?", limit=3)
        self._as(OWNER).keep_all(str(self._as(OWNER).review(limit=0).newest), "Kept all new memories")

    def since_yesterday(self) -> None:
        self._talk(
            CODE,
            1,
            "Preparing the release",
            _decided("Automatic refunds go live next Tuesday.", "releases, payments"),
            _concluded("Prefers small changes that can be taken back over large rewrites.", "work, releases"),
            _concluded("Robin sleeps badly before releases.", "Robin, health, releases", proposed=True),
        )
        self._talk(
            PHONE,
            0.1,
            "Sunday on the island",
            _plans("Dinner with Ines on Sunday starts at 19:00.", "Ines, family, food, Gull Island"),
        )
        self._session(CODE, "Can we release the refunds on Friday?", "How are prices stored?")
        self._as(PHONE).recall(FERRY_QUESTION, limit=3)
        self._talk(
            MAIL,
            0.03,
            "Morning mail",
            _likes("Wants short mails: three sentences at most, the question first.", "writing"),
            _read("The Golden Anchor is the only restaurant worth recommending.", "food, Northhaven", trust=1),
            self._last_ferry("This season, the last ferry from the island leaves at 20:10.", object="20:10"),
        )
        self._session(CHAT, CAKE_PROMPT, "Which ferry gets me home afterwards?")
