name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    name: npm test
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    # Some unit tests mount file systems, and a skipped test fails in CI.
    container:
      image: node:26-bookworm
      options: --init --privileged
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: npm test

  audit:
    name: dependency audit
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    container: node:26-bookworm
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: npx --yes "$(node -p 'require("./package.json").packageManager')" audit --prod --audit-level moderate

  download:
    name: download etcd from GitHub
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    container: node:26-bookworm
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: npm run test:download

  shard:
    name: shard ${{ matrix.shard }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6, 7, 8]
    # Host tests boot systemd containers, which requires root on Debian 12. A volume keeps their overlay mounts off the
    # container's own overlay file system.
    container:
      image: node:26-bookworm
      options: --init --privileged --cgroupns=host
      volumes:
        - /tmp
    steps:
      - uses: actions/checkout@v7
        with:
          # The upgrade tests build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --system --add safe.directory '*'
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          cache-dependency-path: test/consistency/go.sum
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: apt-get update && apt-get install -y --no-install-recommends iproute2 python3-venv
      - run: npm run test:all -- --shard ${{ matrix.shard }} --rotation auto
      - uses: actions/upload-artifact@v7
        with:
          name: results-of-shard-${{ matrix.shard }}
          path: .cache/vitest
          include-hidden-files: true
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: logs-of-shard-${{ matrix.shard }}
          path: |
            .cache/vitest/*/*.log
            .cache/logs
          include-hidden-files: true

  # Every job has passed in a shard, so this only checks their combined results.
  commands:
    name: every command ran
    needs: shard
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    container: node:26-bookworm
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/download-artifact@v7
        with:
          pattern: results-of-shard-*
          merge-multiple: true
          path: .cache/vitest
      - run: npm run test:all -- --rotation auto --continue

  # No job needs these, and their failure does not fail the workflow.
  smoke:
    name: smoke test on ${{ matrix.image }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    continue-on-error: true
    strategy:
      fail-fast: false
      matrix:
        image: ["almalinux:8", "almalinux:9", "almalinux:10", "ubuntu:22.04", "ubuntu:24.04"]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      # This profile makes PAM reject every account in an Enterprise Linux container (moby/moby#48734).
      - name: Unload the AppArmor profile unix-chkpwd
        run: |
          if sudo grep -q '^unix-chkpwd ' /sys/kernel/security/apparmor/profiles; then
            sudo apparmor_parser -R /etc/apparmor.d/unix-chkpwd
          fi
      - name: Export a root file system that boots
        env:
          IMAGE: ${{ matrix.image }}
        run: |
          case "$IMAGE" in
            ubuntu:*) install='apt-get update && apt-get install -y systemd systemd-sysv dbus openssh-server' ;;
            *) install='dnf install -y systemd dbus openssh-server' ;;
          esac
          docker run --name rootfs -e DEBIAN_FRONTEND=noninteractive "$IMAGE" sh -c "$install"
          docker export -o "$RUNNER_TEMP/rootfs.tar" rootfs
      - run: sudo git config --system --add safe.directory "$GITHUB_WORKSPACE"
      # Naming the shell sets pipefail. The step's timeout leaves time to upload the logs.
      - shell: bash
        timeout-minutes: 50
        run: |
          sudo env "PATH=$PATH" CI=true "ETCD_AGENT_TEST_ROOTFS=$RUNNER_TEMP/rootfs.tar" npm run test:hosts -- smoke 2>&1 |
            tee smoke.log
      - name: Report the failure
        if: failure()
        env:
          IMAGE: ${{ matrix.image }}
        run: |
          echo "::warning::The smoke test failed on $IMAGE"
          {
            echo "### The smoke test failed on $IMAGE"
            echo
            tail -n 40 smoke.log | sed 's/^/    /'
          } >> "$GITHUB_STEP_SUMMARY"
          echo "ARTIFACT=logs-of-smoke-${IMAGE/:/-}" >> "$GITHUB_ENV"
      - if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: ${{ env.ARTIFACT }}
          path: |
            smoke.log
            .cache/logs
          include-hidden-files: true

  simulate:
    if: github.ref_type == 'tag'
    uses: ./.github/workflows/simulate.yml
    with:
      minutes: 30

  packages:
    if: github.ref_type == 'tag'
    needs: [test, audit, download, commands, simulate]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: node:26-bookworm
    steps:
      - uses: actions/checkout@v7
        with:
          # The packages' timestamps depend on the history.
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: npm run release -- build "$GITHUB_REF_NAME"
        env:
          RELEASE_GPG_KEY: ${{ secrets.RELEASE_GPG_KEY }}
      - uses: actions/upload-artifact@v7
        with:
          name: release
          path: packaging/out/release
          if-no-files-found: error

  # The only job that may write. It installs nothing, and does not get the signing key.
  release:
    name: draft release
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    permissions:
      contents: write
      id-token: write
      attestations: write
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          name: release
          path: packaging/out/release
      - id: provenance
        uses: actions/attest-build-provenance@v3
        # A private repository needs GitHub Enterprise Cloud for this, and otherwise gets a draft without provenance.
        continue-on-error: ${{ github.event.repository.private }}
        with:
          subject-checksums: packaging/out/release/assets/SHA256SUMS
      - run: node scripts/release/main.mjs draft "$GITHUB_REF_NAME"
        env:
          GH_TOKEN: ${{ github.token }}
          RELEASE_PROVENANCE: ${{ steps.provenance.outputs.bundle-path }}
