"""Every named format writes a moment, and reads what it wrote."""

import pytest

from memoradb.memql.functions.date_patterns import _NAMED

MOMENT = "datetime('2021-01-03T04:05:06.12+01:00[Europe/Berlin]')"
TEXTS = {
    "basic_iso_date": "20210103+0100",
    "iso_date iso_offset_date": "2021-01-03+01:00",
    "iso_ordinal_date": "2021-003+01:00",
    "iso_week_date": "2020-W53-7+01:00",
    "iso_time iso_offset_time": "04:05:06.12+01:00",
    "iso_local_time": "04:05:06.12",
    "iso_date_time iso_zoned_date_time": "2021-01-03T04:05:06.12+01:00[Europe/Berlin]",
    "iso_local_date_time": "2021-01-03T04:05:06.12",
    "iso_offset_date_time": "2021-01-03T04:05:06.12+01:00",
    "iso_instant": "2021-01-03T03:05:06.120Z",
    "rfc_1123_date_time": "Sun, 3 Jan 2021 04:05:06 +0100",
    "year": "2021",
    "year_month": "2021-01",
    "date year_month_day iso_local_date": "2021-01-03",
    "basic_date": "20210103",
    "ordinal_date": "2021-003",
    "basic_ordinal_date": "2021003",
    "weekyear": "2020",
    "weekyear_week": "2020-W53",
    "week_date weekyear_week_day": "2020-W53-7",
    "basic_week_date": "2020W537",
    "hour": "04",
    "hour_minute": "04:05",
    "hour_minute_second": "04:05:06",
    "hour_minute_second_fraction hour_minute_second_millis": "04:05:06.120",
    "date_hour": "2021-01-03T04",
    "date_hour_minute": "2021-01-03T04:05",
    "date_hour_minute_second": "2021-01-03T04:05:06",
    "date_hour_minute_second_fraction date_hour_minute_second_millis": "2021-01-03T04:05:06.120",
}
UP_TO_SECONDS = {
    "time": "04:05:06",
    "t_time": "T04:05:06",
    "date_time": "2021-01-03T04:05:06",
    "ordinal_date_time": "2021-003T04:05:06",
    "week_date_time": "2020-W53-7T04:05:06",
    "basic_time": "040506",
    "basic_t_time": "T040506",
    "basic_date_time": "20210103T040506",
    "basic_ordinal_date_time": "2021003T040506",
    "basic_week_date_time": "2020W537T040506",
}


def expected_texts():
    texts = {}
    for names, text in TEXTS.items():
        texts |= dict.fromkeys(names.split(), text)
    for name, start in UP_TO_SECONDS.items():
        texts |= {name: f"{start}.120+0100", f"{name}_no_millis": f"{start}+0100"}
    return texts


@pytest.mark.parametrize("name", _NAMED)
def test_a_named_format_writes_a_moment_and_reads_it_back(people, name):
    text = (
        f"WITH apoc.temporal.format({MOMENT}, $name) AS text RETURN text, apoc.date.convertFormat(text, $name, $name)"
    )
    assert list(people.execute(text, {"name": name}).rows[0]) == [expected_texts()[name]] * 2


def test_an_iso_format_leaves_out_the_offset_that_a_value_lacks(people):
    text = "UNWIND ['iso_date', 'iso_week_date'] AS name RETURN apoc.temporal.format(date('2021-01-03'), name) AS text"
    assert people.execute(text).column("text") == ["2021-01-03", "2020-W53-7"]
