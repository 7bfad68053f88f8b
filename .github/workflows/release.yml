# Publishes a release when a version tag is pushed. CONTRIBUTING.md lists the settings that this workflow needs.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

env:
  REGISTRY: ${{ vars.REGISTRY }}

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    # The archive needs a glibc that is at least as new as this system's, so this is the oldest supported release.
    container: debian:12
    env:
      ARCHS: amd64 arm64
      DEBEMAIL: ${{ vars.DEBEMAIL }}
    steps:
      - name: Install git and the other tools
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Trust the checkout, which belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Check the tag and the settings
        run: |
          if ! grep -qF "project(dohle VERSION ${GITHUB_REF_NAME#v} " CMakeLists.txt; then
            echo "::error::The tag $GITHUB_REF_NAME does not match the version in CMakeLists.txt."
            exit 1
          fi
          if [[ -z $REGISTRY ]]; then
            echo "::error::Set the repository variable REGISTRY to the destination of the images and charts."
            exit 1
          fi
      - run: make package image
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: |
            build/image
            build/inventory
            build/package
          if-no-files-found: error

  test:
    needs: build
    strategy:
      matrix:
        include:
          - {arch: amd64, runner: ubuntu-24.04}
          - {arch: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    container:
      image: debian:12
      options: --init
    steps:
      - name: Install git and the other tools
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git make
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Trust the checkout, which belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: build
      - name: Unpack the archive that will be published
        run: |
          mkdir build/unpacked
          tar --extract --strip-components=1 --directory build/unpacked --file build/package/*-${{ matrix.arch }}.tar.gz
      - run: make shipped-tests UNPACKED=build/unpacked

  publish:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: debian:12
    permissions:
      attestations: write
      contents: write
      id-token: write
      packages: write
    steps:
      - name: Install git and the other tools
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates bzip2 gh git make python3
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Trust the checkout, which belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/download-artifact@v4
        with:
          name: release
          path: build
      - uses: azure/setup-helm@v4
        with:
          version: v3.19.5
      - name: Install micromamba, which installs cosign and syft
        uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: make deps-package
      - name: Log in to the registry
        env:
          REGISTRY_USER: ${{ secrets.REGISTRY_USER || github.actor }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD || github.token }}
        # skopeo, cosign and syft all read Docker's file of credentials.
        run: |
          mkdir -p ~/.docker
          skopeo login --authfile ~/.docker/config.json --username "$REGISTRY_USER" --password-stdin "${REGISTRY%%/*}" <<<"$REGISTRY_PASSWORD"
          helm registry login --username "$REGISTRY_USER" --password-stdin "${REGISTRY%%/*}" <<<"$REGISTRY_PASSWORD"
      - name: Publish the charts, and the images of the first job
        run: make --no-print-directory --old-file=image push REGISTRY="$REGISTRY" | tee push.log
      - run: make sign
      - name: Record the provenance of the images and the charts
        uses: actions/attest-build-provenance@v3
        with:
          subject-checksums: build/published.sha256
      - name: Record the provenance of the packages
        uses: actions/attest-build-provenance@v3
        with:
          subject-checksums: build/package/SHA256SUMS
      - name: Create the release and attach the packages
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          printf 'CHANGELOG.md lists the changes, and SECURITY.md explains how to verify the release. Install the operator with:\n\n    %s\n' "$(tail -n 1 push.log)" >notes.md
          gh release create "$GITHUB_REF_NAME" --title "Dohle ${GITHUB_REF_NAME#v}" --notes-file notes.md build/package/*
