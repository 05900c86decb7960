# The rules of the audit in workflows/artefacts.yml. Each exception states its reason.
fail-on-severity: high
ignore:
  # Debian has no correction for these packages of the base image, so no build can avoid them.
  - { package: { type: deb }, fix-state: not-fixed }
  - { package: { type: deb }, fix-state: wont-fix }
  # The npm of the base image runs only while the image is built.
  - package: { location: "/usr/local/lib/node_modules/npm/**" }
