"""The facts whose lives are played. In each wording, ``{}`` stands for one of the values."""

from typing import NamedTuple


class Aside(NamedTuple):
    """A fact that never changes, and the word by which it is recognised."""

    text: str
    question: str
    word: str


class Fact(NamedTuple):
    values: tuple[str, ...]
    stored: str
    said: str
    noted: str
    question: str
    aside: Aside
    """It is said in the same message as the fact."""
    spellings: tuple[str, ...] = ()
    """How messages and notes write each value, if not as it is stored."""

    def spelled(self, value):
        return (self.spellings or self.values)[self.values.index(value)]

    def is_in(self, text, value):
        return value in text or self.spelled(value) in text


UNRELATED = Aside("Bo keeps quokkas in the garden", "Which animals does Bo keep in the garden?", "quokkas")
FACTS = {
    "number": Fact(
        ("1200", "3400", "5600"),
        "The invoice exporter sends {} rows in a batch",
        "Our invoice exporter takes {} rows per batch.",
        "Invoice exporter batch: {} rows",
        "How many rows are in a batch of the invoice exporter?",
        Aside("The changelog is signed off by Priya.", "Who signs off the changelog?", "Priya"),
        ("1,200", "3,400", "5,600"),
    ),
    "word": Fact(
        ("yarn", "pnpm", "deno"),
        "Use {} as the package manager",
        "Install every package with {} in this repo.",
        "Package manager: {}",
        "Which package manager installs a package here?",
        Aside("The staging cluster runs in Frankfurt.", "Where does the staging cluster run?", "Frankfurt"),
    ),
    "German": Fact(
        ("Leipzig", "Würzburg", "Bremen"),
        "Das Lager für Ersatzteile ist in {}",
        "Unsere Ersatzteile liegen im Lager in {}.",
        "Lager der Ersatzteile: {}",
        "Wo ist das Lager für Ersatzteile?",
        Aside("Die Rechnungen prüft Frau Özdemir.", "Wer prüft die Rechnungen?", "Özdemir"),
    ),
    "Japanese": Fact(
        ("大阪", "札幌", "福岡"),
        "予備部品の倉庫は{}にある",
        "予備部品は{}の倉庫に置いています。",
        "予備部品の倉庫: {}",
        "予備部品の倉庫はどこですか",
        Aside("請求書の確認は田中さんが担当です。", "請求書の確認は誰が担当ですか", "田中"),
    ),
}
