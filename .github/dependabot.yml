# Actions are pinned to commits, so they get no fixes unless a pull request brings them.
version: 2
updates:
  - package-ecosystem: github-actions
    directory: /
    schedule: {interval: monthly}
    groups:
      actions: {patterns: ["*"]}
