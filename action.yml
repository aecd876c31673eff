name: Peerscope
description: Fails if a change brings in a flaky Go or Rust test
inputs:
  command:
    description: The test command, such as `go test ./...`. Bash splits it into words
    required: true
  changed-since:
    description: The git revision to compare with. If it is empty, all tests are searched
    default: ${{ github.event.pull_request.base.sha }}
  baseline:
    description: Search all tests instead, and count only the failures that this git revision does not have
    default: ""
  working-directory:
    description: The directory in which the command runs
    default: .
  for:
    description: How long to search, not counting builds
    default: 1min
  options:
    description: Further options of `peerscope search`, such as `--shard 1/4`
    default: ""
  release:
    description: The URL of the directory with the release's archives. The default is the release of this action's tag. Without one, the action builds its own source
    default: ""
outputs:
  reports:
    description: The directory with junit.xml, results.sarif and summary.md
    value: ${{ steps.search.outputs.reports }}
runs:
  using: composite
  steps:
    - id: memory
      uses: actions/cache/restore@v6
      with:
        path: ${{ runner.temp }}/peerscope-cache/searches
        key: peerscope-${{ github.job }}-${{ strategy.job-index }}-${{ github.run_id }}-${{ github.run_attempt }}
        restore-keys: peerscope-${{ github.job }}-${{ strategy.job-index }}-
    - id: search
      shell: bash
      working-directory: ${{ inputs.working-directory }}
      run: '"$GITHUB_ACTION_PATH/.ci/action"'
      env:
        TEST_COMMAND: ${{ inputs.command }}
        CHANGED_SINCE: ${{ inputs.changed-since }}
        EVENT_BASE: ${{ github.event.pull_request.base.sha }}
        BASELINE: ${{ inputs.baseline }}
        PEERSCOPE_CACHE: ${{ runner.temp }}/peerscope-cache
        SEARCH_FOR: ${{ inputs.for }}
        SEARCH_OPTIONS: ${{ inputs.options }}
        RELEASE: ${{ inputs.release || format('{0}/{1}/releases/download/{2}', github.server_url, github.action_repository, github.action_ref) }}
    - if: always()
      uses: actions/cache/save@v6
      with:
        path: ${{ runner.temp }}/peerscope-cache/searches
        key: ${{ steps.memory.outputs.cache-primary-key }}
