"""The alert rules name real metrics, fire for their cause alone, and have a remedy in the manual."""

import json
import re
import ssl
from contextlib import closing
from http.client import HTTPSConnection

from memoradb.server.observing.metrics import kind_of
from memoradb.server.observing.metrics_help import HELP
from memoradb.storage.erasure.register import Copy, Kind
from tests.server.alerts import MANUAL, ROOT, RULES, case, check, promtool
from tests.server.certificates import certify
from tests.server.served import serve
from tests.server.several_databases import several
from tests.waiting import eventually

DAY = 86_400
ZERO, ONE, RISING = "0+0x70", "1+0x70", "0+1x70"
CAUSES = {
    "Down": {"up": ZERO},
    "Unhealthy": {"healthy": ZERO},
    "DiskLow": {"disk_free_bytes": ONE, "disk_reserve_bytes": ONE},
    "DiskStalled": {"log_unsynced_seconds": "0+60x70"},
    "BackgroundFailing": {"background_failing": ONE},
    "CertificateExpiring": {
        "certificate_remaining_seconds": f"{DAY}+0x70",
        "certificate_age_seconds": f"{9 * DAY}+0x70",
    },
    "BackupBehind": {"backup_failing": ONE},
    "ModelFailing": {"model_failing": ONE},
    "DatabaseDropped": {"databases_dropped": "0+0x30 1+0x40"},
    "OpeningFails": {"database_open_failures": RISING},
    "ErasurePending": {"erasures_pending": ONE},
    "QuotaRefusals": {"quota_refusals": RISING},
    "CacheFailed": {"cache_failing": ONE},
    "StoreUnavailable": {"store_failures": RISING},
    "StoreSlow": {"store_requests": RISING, "store_time_ms": "0+2000x70"},
    "MembersMissing": {"up": ONE, "fleet_members": ZERO},
    "OwnersContend": {"databases_fenced": RISING},
    "ForwardingFails": {"fleet_forward_failures": RISING},
}


def test_each_rule_fires_for_its_cause_alone(tmp_path):
    promtool("check", "rules", str(RULES))
    calm = {name: ZERO for series in CAUSES.values() for name in series}
    calm |= {"up": ONE, "healthy": ONE, "fleet_members": ONE}
    cases = [case(calm | series, [alert], minutes=70) for alert, series in CAUSES.items()]
    check(tmp_path, case(calm, [], minutes=70), *cases)


def test_the_rules_name_real_metrics_and_the_manual_names_the_rules():
    rules, manual = RULES.read_text(), MANUAL.read_text()
    assert re.findall(r"alert: MemoraDB(\w+)", rules) == [name for name in CAUSES if f"`{name}`" in manual]
    elsewhere = "".join((ROOT / f"docs/operating/{page}.md").read_text() for page in ("backup", "cluster-operations"))
    assert [name for name in re.findall(r"memoradb_(\w+)", rules) if name not in HELP and name not in elsewhere] == []
    assert {kind_of(name) for name in re.findall(r"(?:increase|rate)\(memoradb_(\w+)", rules)} == {"counter"}


def test_promtool_accepts_the_configuration_in_the_manual(tmp_path):
    (tmp_path / "prometheus.yml").write_text(re.search(r"```yaml\n(.*?)```", MANUAL.read_text(), re.DOTALL)[1])
    (tmp_path / "alerts.yml").write_text(RULES.read_text())
    (tmp_path / "memoradb.token").touch()
    (tmp_path / "cert.pem").touch()
    promtool("check", "config", str(tmp_path / "prometheus.yml"))


def test_the_certificates_metrics_follow_a_renewal(tmp_path):
    with serve(**certify(tmp_path, days=3)) as served:
        for days in (3, 90):
            trusting = ssl.create_default_context(cafile=certify(tmp_path, days)["tls_certificate"])
            with closing(HTTPSConnection("127.0.0.1", served.config.http_port, context=trusting)) as connection:
                connection.request("GET", "/metrics")
                metrics = json.load(connection.getresponse())
            assert round(metrics["certificate_remaining_seconds"] / DAY) == days
            assert round(metrics["certificate_age_seconds"] / DAY) == 99


def test_an_erasure_in_any_open_database_is_pending_until_its_copies_follow(tmp_path):
    with several(tmp_path) as served:
        served.query("CREATE DATABASE ada")
        served.query("USE ada CREATE ()")
        (endpoint,) = served.server.endpoint.databases.endpoints()
        purger = endpoint.core.database.storage.purger
        purger.register.record(Copy(Kind.TARGET, "away"))
        served.query("USE ada MATCH (n) CALL db.erase(n, 'asked') YIELD erasure RETURN erasure")
        eventually(lambda: purger.purged)
        assert served.request("GET", "/metrics").json()["erasures_pending"] == 1
        purger.register.give_up("away")
        assert served.request("GET", "/metrics").json()["erasures_pending"] == 0
