# Publishes a release when a version tag is pushed. CONTRIBUTING.md lists the settings that this workflow needs.
name: Release

on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

permissions:
  contents: write
  packages: write

jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    # The archive needs a glibc that is at least as new as this system's, so this is the oldest supported release.
    container: debian:12
    defaults:
      run:
        shell: bash
    env:
      ARCHS: amd64 arm64
      DEBEMAIL: ${{ vars.DEBEMAIL }}
      REGISTRY: ${{ vars.REGISTRY }}
    steps:
      - name: Install git, make and the GitHub CLI
        run: apt-get update && apt-get install -y --no-install-recommends ca-certificates gh git make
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
      - uses: azure/setup-helm@v4
        with:
          version: v3.19.5
      - run: make package
      - run: make shipped-tests
      - name: Log in to the registry
        env:
          REGISTRY_USER: ${{ secrets.REGISTRY_USER || github.actor }}
          REGISTRY_PASSWORD: ${{ secrets.REGISTRY_PASSWORD || github.token }}
        run: |
          skopeo login --username "$REGISTRY_USER" --password-stdin "${REGISTRY%%/*}" <<<"$REGISTRY_PASSWORD"
          helm registry login --username "$REGISTRY_USER" --password-stdin "${REGISTRY%%/*}" <<<"$REGISTRY_PASSWORD"
      - name: Publish the images and the charts
        run: make push REGISTRY="$REGISTRY" | tee push.log
      - name: Create the release and attach the packages
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          printf 'CHANGELOG.md lists the changes. Install the operator with:\n\n    %s\n' "$(tail -n 1 push.log)" >notes.md
          gh release create "$GITHUB_REF_NAME" --title "Dohle ${GITHUB_REF_NAME#v}" --notes-file notes.md build/package/*
