# Libraries have exact versions, and actions are pinned to commits, so neither follows new releases.
version: 2
updates:
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    groups:
      actions:
        patterns: ["*"]
  - package-ecosystem: npm
    directories: [/, /.tools, /.site]
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    groups:
      libraries:
        update-types: [minor, patch]
    # CONTRIBUTING.md says why these are held back.
    ignore:
      - dependency-name: "@nats-io/*"
        update-types: [version-update:semver-minor, version-update:semver-major]
      - dependency-name: "@react-native/babel-preset"
      - dependency-name: "@babel/core"
        update-types: [version-update:semver-major]
