# SPDX-License-Identifier: Apache-2.0
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    container:
      image: debian:bookworm # its glibc is old enough for all supported systems
      options: --privileged # buildah mounts file systems
    timeout-minutes: 120
    steps:
      - name: Install what the checkout needs
        run: apt-get -q update && apt-get -q -y --no-install-recommends install ca-certificates git
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - name: Check that the tag is the version
        run: test "$GITHUB_REF_NAME" = "v$(sh deploy/version.sh)"
      - run: sh deploy/release.sh build/dist
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: build/dist
          if-no-files-found: error

  # A draft, because the signing key stays with the maintainer.
  draft:
    needs: build
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --draft --verify-tag --title "Coffer ${GITHUB_REF_NAME#v}" ./*
        env:
          GH_TOKEN: ${{ github.token }}
