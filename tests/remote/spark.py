"""Real Spark on the loopback address: a master, two workers and a Connect server."""

import os
import socket
from contextlib import ExitStack, contextmanager

from tests.end_to_end import processes
from tests.ports import free_port
from tests.waiting import eventually

HOST = "127.0.0.1"
JAVA = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
"""For short queries on two cores, the optimising compiler takes more time than it saves."""
SETTINGS = {
    "spark.connect.grpc.binding.address": HOST,
    "spark.driver.host": HOST,
    "spark.driver.memory": "2g",
    "spark.driver.extraJavaOptions": JAVA,
    "spark.executor.extraJavaOptions": JAVA,
    "spark.sql.shuffle.partitions": 2,
    "spark.connect.progress.reportInterval": "100ms",
    "spark.sql.session.timeZone": "Asia/Kathmandu",  # answers must depend on neither of these
    "spark.sql.ansi.enabled": "false",
    "spark.ui.enabled": "false",
}


@contextmanager
def cluster(home, folder):
    """Yield the address of the Connect server, and the folders of the workers."""
    environment = os.environ | {"SPARK_HOME": home, "SPARK_LOCAL_IP": HOST, "SPARK_DAEMON_JAVA_OPTS": JAVA}
    environment |= {"SPARK_LOCAL_DIRS": str(folder), "SPARK_LOG_DIR": str(folder)}
    master_port, connect_port, workers = free_port(), free_port(), [folder / "worker-1", folder / "worker-2"]
    master = f"spark://{HOST}:{master_port}"
    with ExitStack() as stack:

        def start(port, name, *arguments):
            command = [f"{home}/bin/spark-class", f"org.apache.spark.deploy.{name}", *map(str, arguments)]
            stack.enter_context(processes.running(command, cwd=folder, env=environment))
            eventually(lambda: socket.create_connection((HOST, port)).close() or True, 300)

        def listening(port):
            return "--host", HOST, "--port", port, "--webui-port", free_port()

        start(master_port, "master.Master", *listening(master_port))
        for work in workers:
            share = "--cores", 1, "--memory", "1g", "--work-dir", work
            start(port := free_port(), "worker.Worker", *listening(port), *share, master)
        settings = SETTINGS | {"spark.connect.grpc.binding.port": connect_port}
        options = [word for name, value in settings.items() for word in ("--conf", f"{name}={value}")]
        server = "--class", "org.apache.spark.sql.connect.service.SparkConnectServer", "spark-internal"
        start(connect_port, "SparkSubmit", "--master", master, *options, *server)
        yield f"sc://{HOST}:{connect_port}", workers
