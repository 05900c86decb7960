name: wiped-replica
topic: disks
about: A replica loses its database.
seconds: 40
faults:
  - { do: wipe, target: follower of any, at: 4, seconds: 1 }
  - { do: wipe, target: leader of any, at: 20, seconds: 10 }
