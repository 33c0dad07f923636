# Cairn in a container: built in one stage, run in another that holds the program, its shared libraries and
# nothing else of ours. Build from the root of the tree:
#
#     docker build -f deploy/Dockerfile -t cairn .        (or: make image)
#
# The server runs as user cairn, keeps everything below /var/lib/cairn and needs no capability. Ports:
# 7432 SQL, 7500 between nodes, 7480 http (health, metrics, console).

FROM debian:bookworm-slim AS build
WORKDIR /src
COPY deploy/deps.sh deploy/packages.txt deploy/
RUN deploy/deps.sh build
COPY . .
RUN make -j"$(nproc)" \
    && install -D -t /out build/cairnd build/cairnsql build/cairnctl \
    && strip --strip-unneeded /out/*

FROM debian:bookworm-slim
COPY deploy/deps.sh deploy/packages.txt /tmp/deploy/
RUN /tmp/deploy/deps.sh run \
    && rm -rf /var/lib/apt/lists/* /tmp/deploy \
    && useradd --system --uid 7432 --user-group --home-dir /var/lib/cairn --shell /usr/sbin/nologin cairn \
    && install -d -o cairn -g cairn -m 0700 /var/lib/cairn
COPY --from=build /out/ /usr/local/bin/
COPY deploy/health.sh /usr/local/bin/cairn-health
USER cairn
WORKDIR /var/lib/cairn
VOLUME /var/lib/cairn
EXPOSE 7432 7500 7480
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=3s --start-period=10s --retries=3 CMD ["/usr/local/bin/cairn-health"]
ENTRYPOINT ["/usr/local/bin/cairnd"]
# Without a command it explains itself. One node, and the address of a database in it:
#
#     docker run -d --name cairn -p 127.0.0.1:7432:7432 -v cairn:/var/lib/cairn cairn \
#         start --store /var/lib/cairn --sql 0.0.0.0:7432
#     docker exec cairn cairnctl user add app --out /tmp && docker cp cairn:/tmp/cairn-ca.crt /tmp
CMD ["--help"]
