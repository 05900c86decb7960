name: damaged-row
topic: disks
about: A stored message changes on one replica, and keeps a valid checksum.
seconds: 30
arbiters: 1
faults:
  # This fault outlasts the liveness bound.
  - { do: damageRow, target: leader of any, at: 2, seconds: 10 }
