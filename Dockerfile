# A MemoraDB server. See docs/operating/production.md#in-a-container.
FROM python:3.14-slim AS build
ARG EXTRAS=embed,fleet,documents,arrow
COPY . /source
RUN python -m venv /opt/memoradb && /opt/memoradb/bin/pip install --no-cache-dir "/source[$EXTRAS]"

FROM python:3.14-slim
RUN apt-get update && apt-get install -y --no-install-recommends curl && rm -rf /var/lib/apt/lists/*
# A new volume takes the owner of the folder that it is mounted on.
RUN useradd --uid 10001 --create-home memoradb && install -d -m 700 -o memoradb -g memoradb /data /models
COPY --from=build /opt/memoradb /opt/memoradb
RUN ln -s /opt/memoradb/bin/memoradb /usr/local/bin/memoradb
# A number, so that Kubernetes can verify runAsNonRoot.
USER 10001
WORKDIR /home/memoradb
ENV MEMORADB_HOST=0.0.0.0 MEMORADB_HTTP_PORT=8080 HF_HOME=/models
VOLUME ["/data", "/models"]
# HTTP, Bolt, the wire protocol and MCP
EXPOSE 8080 7687 7688 9090
# Liveness, since Swarm restarts what is unhealthy. The check sends no secret, and certificates rarely name loopback.
HEALTHCHECK --interval=10s --timeout=5s --start-period=5m CMD curl -fsS --insecure --noproxy '*' \
    "http${MEMORADB_TLS_CERTIFICATE:+s}://127.0.0.1:$MEMORADB_HTTP_PORT/api/v1/health/live" || exit 1
ENTRYPOINT ["memoradb"]
CMD ["serve", "--data", "/data"]
