name: wiped-replica
topic: disks
proves: A replica without its database does not vote until its leader has restored the data. No acknowledged message is lost.
seconds: 40
faults:
  - { do: wipe, target: follower of any, at: 4, seconds: 1 }
  - { do: wipe, target: leader of any, at: 20, seconds: 1 }
