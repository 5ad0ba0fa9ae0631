# Three servers over one S3 server, on one machine. See docs/operating/fleet.md#with-compose.
name: memoradb

x-store-keys: &store-keys
  AWS_ACCESS_KEY_ID: memoradb
  AWS_SECRET_ACCESS_KEY: ${STORE_SECRET:?set it to a long random text}

x-server: &server
  build: ../..
  restart: unless-stopped
  stop_grace_period: 1m # to hand its databases over
  depends_on:
    bucket:
      condition: service_completed_successfully
  environment:
    <<: *store-keys
    AWS_ENDPOINT_URL: http://store:8333
    AWS_REGION: us-east-1
    MEMORADB_TOKEN: ${MEMORADB_TOKEN:?set it to a long random text}
    MEMORADB_STORE: s3://memoradb/fleet
    MEMORADB_DATABASES: /data/cache
    MEMORADB_FORWARD_PORT: 7701
    MEMORADB_DROP_GRACE_DAYS: 7
    MEMORADB_MEMORY_LIMIT: 20% # the three share a machine
    MEMORADB_EMBEDDING_MODEL: ${MEMORADB_EMBEDDING_MODEL-english} # empty for none

services:
  # Without TLS, the ports are published to this machine only.
  server-1:
    <<: *server
    command: serve --listen server-1:7700 --bolt-advertise localhost:7691
    ports: ["127.0.0.1:8081:8080", "127.0.0.1:7691:7687", "127.0.0.1:9091:9090"]
    volumes: ["cache-1:/data", "models:/models"]
  server-2:
    <<: *server
    command: serve --listen server-2:7700 --bolt-advertise localhost:7692
    ports: ["127.0.0.1:8082:8080", "127.0.0.1:7692:7687", "127.0.0.1:9092:9090"]
    volumes: ["cache-2:/data", "models:/models"]
  server-3:
    <<: *server
    command: serve --listen server-3:7700 --bolt-advertise localhost:7693
    ports: ["127.0.0.1:8083:8080", "127.0.0.1:7693:7687", "127.0.0.1:9093:9090"]
    volumes: ["cache-3:/data", "models:/models"]

  # Only the S3 gateway asks for keys, so the other parts listen on loopback.
  store:
    image: chrislusf/seaweedfs:4.18
    restart: unless-stopped
    stop_grace_period: 1m
    command: >-
      server -dir=/data -ip=127.0.0.1 -s3 -s3.ip.bind=0.0.0.0 -s3.port.iceberg=0
      -master.peers=none -master.telemetry=false -master.volumePreallocate=false
      -master.volumeSizeLimitMB=1024 -volume.max=100
    environment: *store-keys
    volumes: ["store:/data"]

  # Waits until the store takes a write. SeaweedFS creates a bucket with its first object.
  bucket:
    build: ../..
    depends_on: [store]
    entrypoint: [curl]
    command: >-
      -fsS --noproxy store --max-time 30 --retry 60 --retry-delay 1 --retry-all-errors
      --aws-sigv4 aws:amz:us-east-1:s3 --user "memoradb:${STORE_SECRET}"
      -H x-amz-content-sha256:UNSIGNED-PAYLOAD -H Content-Type:text/plain
      -X PUT --data ready http://store:8333/memoradb/ready
    healthcheck:
      disable: true

volumes:
  store: # the only copy of the databases
  models:
  cache-1:
  cache-2:
  cache-3:
