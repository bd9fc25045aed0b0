# Runs the tiers of CONTRIBUTING.md, each on its own machine.
name: test

on:
  pull_request:
  push:
    branches: [main]
  workflow_call:

permissions:
  contents: read

jobs:
  make:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        target: [verify, lint, test, test-e2e, test-aws, test-kind, test-race]
    steps:
    - uses: actions/checkout@v5
      with:
        fetch-depth: 0 # verify and test-kind need the commit in hack/released
        persist-credentials: false
    - uses: actions/setup-go@v6
      with:
        go-version: 1.26.x
        check-latest: true
        cache-dependency-path: '**/go.sum'
    - if: matrix.target != 'test-kind'
      run: make ${{ matrix.target }}
    - if: matrix.target == 'test-kind'
      run: sudo env "PATH=$PATH" make test-kind KIND_TESTS='^TestRelease|^TestKubelets' # only root can enter the network of a node
