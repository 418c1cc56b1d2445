name: Simulate

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:
    inputs:
      minutes:
        type: number
        required: true

permissions:
  contents: read

jobs:
  explore:
    name: new simulator seeds
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    container:
      image: node:26-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # Naming the shell sets pipefail.
      - shell: bash
        run: npm run sim -- --explore "$MINUTES" --jobs "$(nproc)" | tee "$RUNNER_TEMP/simulation.log"
        env:
          MINUTES: ${{ inputs.minutes || 120 }}
      - name: Summarize the runs and the distinct failures
        if: always()
        run: sed -n '/^Runs from seed/,$s/^/    /p' "$RUNNER_TEMP/simulation.log" >> "$GITHUB_STEP_SUMMARY"
