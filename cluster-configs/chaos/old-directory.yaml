name: old-directory
topic: disks
about: A replica starts from a stale data directory.
seconds: 40
faults:
  - { do: oldDirectory, target: follower of any, at: 3, seconds: 5 }
  - { do: oldDirectory, target: leader of any, at: 20, seconds: 10 }
