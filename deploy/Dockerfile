# The container image of Cairn. docs/operate/containers.md explains its use. Build it from the root of
# the source tree:
#
#     deploy/compiler.sh install && docker build -f deploy/Dockerfile -t cairn .        (or: make image)

ARG BASE=debian:bookworm-slim
FROM $BASE AS build
WORKDIR /src
# The libraries are Debian's, but its compiler is too old.
COPY build/gcc build/gcc
COPY deploy/compiler.sh deploy/deps.sh deploy/packages.txt deploy/
RUN deploy/deps.sh build rootfs
# This includes the pg_dump of build/postgresql-18, if "deploy/deps.sh pg-dump" has installed it.
COPY . .
ARG COMMIT
RUN make ${COMMIT:+COMMIT=$COMMIT} DEBUG_INFO= release
RUN deploy/image/rootfs.sh build/release /image

FROM scratch
COPY --from=build /image/root/ /
COPY --from=build --chown=7432:7432 /image/volumes/ /var/lib/
ENV PATH=/usr/local/bin:/usr/bin LANG=en_US.utf8
# Kubernetes accepts only a numeric user under runAsNonRoot.
USER 7432:7432
WORKDIR /var/lib/cairn
VOLUME /var/lib/cairn
# The ports for SQL, for other nodes, for HTTP, and for SQL in place of the PostgreSQL image.
EXPOSE 7432 7500 7480 5432
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=3s --start-period=60s --retries=3 CMD ["/usr/local/bin/cairn-health"]
ENTRYPOINT ["/usr/local/bin/cairn-entrypoint"]
