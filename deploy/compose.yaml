# Three nodes on one machine:   docker compose -f deploy/compose.yaml up -d
#
# psql -h 127.0.0.1 -p 7432 -U cairn cairn     (7433 and 7434 are the two other nodes)
#
# --insecure: no TLS and no passwords, for a machine of one's own; the ports are published on the loopback
# address only. Data lives in the volumes n1, n2, n3. Is all well?
#
#     docker compose -f deploy/compose.yaml exec n1 cairnctl status
services:
  n1: &node
    image: cairn:latest
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    hostname: n1
    command: [start, --store, /var/lib/cairn, --sql, "n1:7432", --rpc, "n1:7500", --http, "n1:7480",
              --join, "n1:7500,n2:7500,n3:7500", --insecure]
    environment: {CAIRN_URL: "http://n1:7480,http://n2:7480,http://n3:7480"}
    networks: [cairn]
    ports: ["127.0.0.1:7432:7432", "127.0.0.1:7480:7480"]
    volumes: ["n1:/var/lib/cairn"]
    restart: unless-stopped
    stop_grace_period: 60s
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
  n2:
    <<: *node
    hostname: n2
    command: [start, --store, /var/lib/cairn, --sql, "n2:7432", --rpc, "n2:7500", --http, "n2:7480",
              --join, "n1:7500,n2:7500,n3:7500", --insecure]
    ports: ["127.0.0.1:7433:7432", "127.0.0.1:7481:7480"]
    volumes: ["n2:/var/lib/cairn"]
  n3:
    <<: *node
    hostname: n3
    command: [start, --store, /var/lib/cairn, --sql, "n3:7432", --rpc, "n3:7500", --http, "n3:7480",
              --join, "n1:7500,n2:7500,n3:7500", --insecure]
    ports: ["127.0.0.1:7434:7432", "127.0.0.1:7482:7480"]
    volumes: ["n3:/var/lib/cairn"]
networks:
  cairn: {}
volumes:
  n1: {}
  n2: {}
  n3: {}
