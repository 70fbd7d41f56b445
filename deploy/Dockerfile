# SPDX-License-Identifier: Apache-2.0
# Coffer's image, and those of what deploy/docker-compose.yml puts around it; all from one base.
#
#   docker build -f deploy/Dockerfile --target coffer -t coffer .
#
# BASE may be an image of your own that is based on Debian 12 and knows, say, your mirrors.
ARG BASE=debian:bookworm-slim

# ---- What stands around Coffer in the test cluster ----
FROM ${BASE} AS haproxy
RUN apt-get -q update && apt-get -q -y --no-install-recommends install haproxy && apt-get clean && rm -rf /var/lib/apt/lists/*
COPY deploy/compose/haproxy.cfg /etc/haproxy/haproxy.cfg
USER haproxy
EXPOSE 8200
CMD ["haproxy", "-W", "-f", "/etc/haproxy/haproxy.cfg"]

FROM ${BASE} AS prometheus
RUN apt-get -q update && apt-get -q -y --no-install-recommends install prometheus && apt-get clean && rm -rf /var/lib/apt/lists/*
COPY deploy/prometheus /etc/prometheus
RUN promtool check config --syntax-only /etc/prometheus/prometheus.yml && \
    promtool check rules /etc/prometheus/rules.yml && install -d -o prometheus -g prometheus /var/lib/prometheus
USER prometheus
EXPOSE 9090
CMD ["prometheus", "--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/var/lib/prometheus"]

FROM ${BASE} AS aws
RUN apt-get -q update && \
    apt-get -q -y --no-install-recommends install ca-certificates python3-venv && apt-get clean && rm -rf /var/lib/apt/lists/*
COPY tests/requirements.txt /tmp/requirements.txt
RUN update-ca-certificates && python3 -m venv /opt/aws && \
    grep -E '^(moto|boto3)' /tmp/requirements.txt | xargs /opt/aws/bin/pip install -q --no-cache-dir && \
    useradd --system --uid 8201 --no-create-home --shell /usr/sbin/nologin aws && install -d -o aws /run/aws
COPY deploy/aws.py /opt/aws/aws.py
USER aws
EXPOSE 5000

# ---- The program, and the files of its image. deploy/release.sh brings them along, and leaves this stage out. ----
FROM ${BASE} AS build
WORKDIR /src
COPY deploy/install-deps.sh deploy/
RUN sh deploy/install-deps.sh portable
COPY . .
RUN sh deploy/release/build.sh "$(dpkg --print-architecture)" /build && strip /build/coffer && \
    sh deploy/image/root.sh "$(dpkg --print-architecture)" /build/coffer /build/THIRD-PARTY-NOTICES /image

# ---- Coffer ----
FROM scratch AS coffer
COPY --from=build /image /
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
# For the health check. /dev/shm is writable for any user, even in a read-only container.
ENV COFFER_LISTENERS_FILE=/dev/shm/coffer-listeners
USER 8200:8200
VOLUME /var/lib/coffer
EXPOSE 8200 8201
HEALTHCHECK --interval=5s --timeout=10s --start-period=30s CMD ["docker-healthcheck.sh"]
ENTRYPOINT ["docker-entrypoint.sh"]
