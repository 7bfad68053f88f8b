# Builds the broker and operator images with Docker 23 or later, Podman or Buildah. See docs/installation.md.
#
#   docker build -f Containerfile --target dohle-broker -t localhost/dohle-broker:VERSION .
#   docker build -f Containerfile --target dohle-kafka -t localhost/dohle-kafka:VERSION .
#   docker build -f Containerfile --target dohle-operator -t localhost/dohle-operator:VERSION .
#
# The images have the same files and settings as those of `make image`. tests/install compares them.

# The base image only compiles the programs and provides their shared libraries. It must have apt.
ARG BASE_IMAGE=debian:12-slim

FROM ${BASE_IMAGE} AS build
WORKDIR /src
# The packages have their own layer, so a change to the sources does not install them again.
COPY cmake/dependencies.txt cmake/install_dependencies.sh cmake/
RUN apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates make \
 && cmake/install_dependencies.sh build dist image
COPY . .
# JOBS limits the number of compiler processes. The default is one for each processor.
ARG JOBS
# PRESET=release compiles faster, which suffices for a trial.
ARG PRESET=dist
RUN --mount=type=cache,id=dohle-ccache,target=/root/.cache/ccache \
    make shipped-programs PRESET="$PRESET" JOBS="${JOBS:-$(nproc)}"
RUN for program in dohle-broker dohle-kafka dohle-operator; do \
      binary=$(echo $program | sed s/kafka/broker/); \
      python3 packaging/image.py --layer-only --program $program --binary build*/bin/$binary --output layer.tar \
      && mkdir -p /images/$program && tar -xpf layer.tar --numeric-owner -C /images/$program || exit 1; \
    done

FROM scratch AS dohle-operator
COPY --from=build /images/dohle-operator/ /
LABEL org.opencontainers.image.title=dohle-operator org.opencontainers.image.licenses=Apache-2.0
ENV PATH=/
WORKDIR /
USER 65532:65532
EXPOSE 9404
STOPSIGNAL SIGTERM
ENTRYPOINT ["/dohle-operator"]

FROM scratch AS dohle-kafka
COPY --from=build /images/dohle-kafka/ /
LABEL org.opencontainers.image.title=dohle-kafka org.opencontainers.image.licenses=Apache-2.0
ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/bin:/opt/kafka/bin
WORKDIR /
USER 1000:1000
EXPOSE 9092
STOPSIGNAL SIGTERM
CMD ["/etc/kafka/docker/run"]

FROM scratch AS dohle-broker
COPY --from=build /images/dohle-broker/ /
LABEL org.opencontainers.image.title=dohle-broker org.opencontainers.image.licenses=Apache-2.0
ENV PATH=/
WORKDIR /var/lib/dohle
VOLUME /var/lib/dohle
USER 65532:65532
EXPOSE 9092 9404
STOPSIGNAL SIGTERM
ENTRYPOINT ["/dohle-broker"]
CMD ["/etc/dohle/server.properties"]
