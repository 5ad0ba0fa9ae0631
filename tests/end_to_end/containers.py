"""Runs the commands of the Dockerfile and the compose file as processes, where there is no container engine.

Each container gets a loopback address of its own, which needs Linux, and a folder for each volume.
"""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Mapping
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from tests.end_to_end.checkout import ROOT
from tests.end_to_end.processes import SOURCE, Process, running
from tests.ports import free_port

COMPOSE_FILE = ROOT / "examples" / "deploy" / "compose.yaml"


def program(name: str) -> str:
    """Return the path of a program. Without it the test is skipped, or fails in CI."""
    path = shutil.which(name)
    if path is None:
        (pytest.fail if os.environ.get("CI") else pytest.skip)(f"needs {name} on PATH; .ci/run shows how to install it")
    return path


def instruction(name: str) -> str:
    """Return the arguments of the Dockerfile's only instruction of this name."""
    text = (ROOT / "Dockerfile").read_text("utf-8").replace("\\\n", "")
    [arguments] = re.findall(rf"^{name} (.*)$", text, re.MULTILINE)
    return arguments


def compose_config(variables: Mapping[str, str], home: Path) -> subprocess.CompletedProcess[str]:
    """Have Compose validate the file and print it as JSON, ignoring the developer's own variables."""
    command = [program("docker-compose"), "-f", COMPOSE_FILE, "--env-file", os.devnull, "config", "--format", "json"]
    return subprocess.run(command, env={"HOME": str(home), **variables}, capture_output=True, text=True, timeout=60)


def _private_seaweedfs_sockets() -> list[str]:
    """Return options that keep two SeaweedFS apart. Its parts talk through sockets in /tmp, named by their ports."""
    options = [f"-{part}.port.grpc={free_port()}" for part in ("master", "volume", "filer", "s3")]
    return [*options, "-filer.localSocket=filer.sock", "-s3.localSocket=s3.sock"]


class Containers(ExitStack):
    """Services as ``docker-compose config`` prints them. Their processes end with the ``with`` block."""

    def __init__(self, services: dict[str, Any], folder: Path) -> None:
        super().__init__()
        self._services, self._folder = services, folder
        high, low = divmod(free_port(), 256)  # a number that no concurrent test has
        self.addresses = {name: f"127.{high}.{low}.{number}" for number, name in enumerate(services, start=1)}

    def start(self, name: str) -> Process:
        service = self._services[name]
        entrypoint = ["weed"]  # that of the only image that is not ours
        if "build" in service:
            entrypoint = service.get("entrypoint") or json.loads(instruction("ENTRYPOINT"))
        executable, *arguments = entrypoint + (service.get("command") or json.loads(instruction("CMD")))
        command = [sys.executable, "-m", "memoradb"] if executable == "memoradb" else [program(executable)]
        command += [self._localize(name, argument) for argument in arguments]
        if executable == "weed":
            command += _private_seaweedfs_sockets()
        return self.enter_context(running(command, cwd=self._folder, env=self._environment(name)))

    def check_health(self, name: str) -> int:
        """Run the image's health check, and return its exit status."""
        program("curl")
        script = self._localize(name, instruction("HEALTHCHECK").partition(" CMD ")[2])
        return subprocess.run(["sh", "-c", script], env=self._environment(name), timeout=60).returncode

    def published(self, host_port: int) -> tuple[str, int]:
        """Return the address to which the engine would forward a port of the host."""
        for name, service in self._services.items():
            for port in service.get("ports", []):
                if int(port["published"]) == host_port:
                    return self.addresses[name], port["target"]
        raise AssertionError(f"No service publishes port {host_port}.")

    def _environment(self, name: str) -> dict[str, str]:
        """Return the service's variables. Of ours it gets only PATH, so it finds no real store, key or model hub."""
        service, variables = self._services[name], {}
        if "build" in service:
            variables = dict(pair.split("=", 1) for pair in shlex.split(instruction("ENV")))
        variables |= service.get("environment", {})
        return {key: self._localize(name, value) for key, value in variables.items()} | {
            "PATH": os.environ["PATH"],
            "HOME": str(self._folder),
            "PYTHONPATH": str(SOURCE),
            "AWS_EC2_METADATA_DISABLED": "true",
            "HF_HUB_OFFLINE": "1",
        }

    def _localize(self, name: str, text: str) -> str:
        """Replace the addresses and mount points that a container sees by those of its process."""
        for own_address in ("0.0.0.0", "127.0.0.1"):
            text = text.replace(own_address, self.addresses[name])
        for host, address in self.addresses.items():
            text = re.sub(rf"\b{host}(?=:\d)", address, text)
        for volume in self._services[name].get("volumes", []):
            source = self._folder / volume["source"]
            source.mkdir(exist_ok=True)
            text = re.sub(rf"(^|(?<==)){volume['target']}\b", str(source), text)
        return text
