# kvd in a container, with etcd's ports, variables and command names:
#
#     docker build -t kvd .
#     docker run -p 2379:2379 -v kvd:/var/lib/kvd kvd
FROM debian:bookworm-slim
COPY kvd_*.deb /tmp/kvd.deb
# Ids that are the same in every image, as a volume keeps them. The links are hard ones, because
# Kubespray copies these files out of the image.
RUN groupadd --system --gid 2379 kvd \
    && useradd --system --uid 2379 --gid kvd --home-dir /var/lib/kvd --no-create-home kvd \
    && apt-get update \
    && apt-get install -y --no-install-recommends /tmp/kvd.deb \
    && rm -rf /tmp/kvd.deb /var/lib/apt/lists/* \
    && ln /usr/bin/kvd /usr/local/bin/etcd \
    && ln /usr/bin/kvctl /usr/local/bin/etcdctl \
    && ln /usr/bin/kvctl /usr/local/bin/etcdutl
# The usual places of etcd's data. A new named volume gets the owner of its mount point.
RUN install -d -o kvd -g kvd -m 700 /etcd /etcd-data \
    && install -d -o kvd -g kvd -m 755 /var/lib/etcd
# As in etcd's image. kvd prefers a volume here to an empty /var/lib/kvd: see docs/installation.md.
WORKDIR /var/lib/etcd
USER 2379:2379
VOLUME /var/lib/kvd
EXPOSE 2379 2380
ENV ETCD_DATA_DIR=/var/lib/kvd \
    ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379 \
    ETCD_ADVERTISE_CLIENT_URLS=http://127.0.0.1:2379 \
    ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380
# Flags go to the server. Other words are a command, as with etcd's image, which has no entry point.
ENTRYPOINT ["/bin/sh", "-c", \
    "case $1 in '' | -* | discovery) set -- kvd \"$@\" ;; esac; exec \"$@\"", "kvd"]
