# Three nodes on one machine. The token is what they know each other by at their first start.
#
#     export CAIRN_TOKEN=$(docker run --rm --entrypoint cairnctl cairn:latest token first)
#     docker compose -f deploy/compose-secure.yaml up -d
#     docker compose -f deploy/compose-secure.yaml exec n1 cairnctl user add app --out /tmp
#     docker compose -f deploy/compose-secure.yaml exec -T n1 cairnctl cert ca > cairn-ca.crt
#
# The third line prints an address; from this machine its host is localhost (ports 7432, 7433, 7434) and
# its sslrootcert that file. Data lives in the volumes n1, n2, n3. Is all well?
#
#     docker compose -f deploy/compose-secure.yaml exec n1 cairnctl status
name: cairn-secure
services:
  n1: &node
    image: cairn:latest
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    hostname: n1
    command: [start, --store, /var/lib/cairn, --sql, "n1:7432", --rpc, "n1:7500", --http, "n1:7480",
              --join, "n1:7500,n2:7500,n3:7500"]
    environment: {CAIRN_URL: "n1:7480", CAIRN_TOKEN: "${CAIRN_TOKEN:-}"}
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
              --join, "n1:7500,n2:7500,n3:7500"]
    environment: {CAIRN_URL: "n2:7480", CAIRN_TOKEN: "${CAIRN_TOKEN:-}"}
    ports: ["127.0.0.1:7433:7432", "127.0.0.1:7481:7480"]
    volumes: ["n2:/var/lib/cairn"]
  n3:
    <<: *node
    hostname: n3
    command: [start, --store, /var/lib/cairn, --sql, "n3:7432", --rpc, "n3:7500", --http, "n3:7480",
              --join, "n1:7500,n2:7500,n3:7500"]
    environment: {CAIRN_URL: "n3:7480", CAIRN_TOKEN: "${CAIRN_TOKEN:-}"}
    ports: ["127.0.0.1:7434:7432", "127.0.0.1:7482:7480"]
    volumes: ["n3:/var/lib/cairn"]
networks:
  cairn: {}
volumes:
  n1: {}
  n2: {}
  n3: {}
