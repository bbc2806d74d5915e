# Copy this to .github/workflows/gtm.yml, and gtm-pipeline to the top of the repository.
# The runners need gtmctl, git and gh, and all but check must reach the node. Create three environments, each only for the branch
# main and with the secrets GTM_CERT and GTM_KEY: gtm-plan (admin), gtm-apply (admin; with required reviewers), gtm-drift (viewer).
# Make two runner groups that share no machine, gtm-check and gtm-deploy, and allow gtm-deploy only for the workflow
# OWNER/REPOSITORY/.github/workflows/gtm.yml@refs/heads/main. Without that a pull request can change this file, run on a machine
# that gets the admin's key, and wait there for it. See docs/guides/gitops.md.
name: gtm

on:
  pull_request:
  push:
    branches: [main]
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:
    inputs:
      replaces:
        description: The revision in force, to replace what this commit does not come from
      allow_mass_delete:
        description: Also when very much is removed
        type: boolean

permissions:
  contents: read

env:
  GTM_FILE: gtm/cluster.yaml
  GTM_REPOSITORY: github.com/${{ github.repository }}
  GTM_SERVER: ${{ vars.GTM_SERVER }}
  GTM_CA: ${{ vars.GTM_CA }}
  GTM_REPLACES: ${{ inputs.replaces }}
  GTM_ALLOW_MASS_DELETE: ${{ inputs.allow_mass_delete }}

jobs:
  # This job runs unreviewed code, so it gets no certificate, and no machine of the jobs that have one.
  check:
    if: github.event_name == 'pull_request'
    runs-on: {group: gtm-check}
    steps:
      - uses: actions/checkout@v4
      - run: ./gtm-pipeline check

  plan:
    if: github.event_name == 'push' || github.event_name == 'workflow_dispatch'
    runs-on: {group: gtm-deploy}
    environment: gtm-plan
    permissions:
      contents: read
      pull-requests: write
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: ./gtm-pipeline plan
        env:
          GTM_CERT: ${{ secrets.GTM_CERT }}
          GTM_KEY: ${{ secrets.GTM_KEY }}
      - name: Show the plan in the run, and in the pull request that was merged
        if: ${{ !cancelled() }}
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          [ -s gtm-plan/plan.md ] || exit 0
          cat gtm-plan/plan.md >>"$GITHUB_STEP_SUMMARY"
          number=$(gh api "repos/$GITHUB_REPOSITORY/commits/$GITHUB_SHA/pulls" --jq '.[0].number // empty')
          [ -z "$number" ] || gh pr comment "$number" --body-file gtm-plan/plan.md
      - uses: actions/upload-artifact@v4
        with:
          name: gtm-plan
          path: gtm-plan
          overwrite: true

  apply:
    needs: plan
    runs-on: {group: gtm-deploy}
    environment: gtm-apply
    permissions:
      actions: read
      contents: read
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: actions/download-artifact@v4
        with:
          name: gtm-plan
          path: gtm-plan
      - name: Apply what was approved
        env:
          GH_TOKEN: ${{ github.token }}
          GTM_CERT: ${{ secrets.GTM_CERT }}
          GTM_KEY: ${{ secrets.GTM_KEY }}
        run: |
          GTM_SIGNED_OFF_BY=$(gh api "repos/$GITHUB_REPOSITORY/actions/runs/$GITHUB_RUN_ID/approvals" \
            --jq '[.[] | select(.state == "approved") | .user.login] | unique | join(", ")')
          export GTM_SIGNED_OFF_BY
          ./gtm-pipeline apply

  drift:
    if: github.event_name == 'schedule'
    runs-on: {group: gtm-deploy}
    environment: gtm-drift
    steps:
      - uses: actions/checkout@v4
      - run: ./gtm-pipeline drift
        env:
          GTM_CERT: ${{ secrets.GTM_CERT }}
          GTM_KEY: ${{ secrets.GTM_KEY }}
