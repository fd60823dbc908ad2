# SPDX-License-Identifier: BSL-1.0
name: CI

on:
  push:
  pull_request:
  schedule:
    - cron: "0 1 * * *"
    - cron: "0 3 * * 1"

permissions:
  contents: read

jobs:
  readme:
    strategy:
      fail-fast: false
      matrix:
        image: ["debian:12", "debian:13"]
    runs-on: ubuntu-latest
    container: ${{ matrix.image }}
    env:
      CI: ""  # The README's commands need no servers.
    steps:
      - uses: actions/checkout@v4
      - run: ./dev demo
      - run: ./dev bench
      - run: ./dev test

  checks:
    runs-on: ubuntu-latest
    container:
      image: debian:12
      options: --init
    steps:
      - run: apt-get update && apt-get install --yes bzip2 ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0  # The checks of compatibility read the releases.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
      - run: .ci/run
        if: github.event_name != 'schedule'
      - run: ./dev check full
        if: github.event.schedule == '0 1 * * *'
      - run: ./dev check platforms
        if: github.event.schedule == '0 3 * * 1'
