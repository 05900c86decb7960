name: bit-rot
topic: disks
about: A bit flips in the log of a stopped replica.
seconds: 40
faults:
  - { do: bitRot, target: follower of any, at: 4, seconds: 1 }
  - { do: bitRot, target: leader of any, at: 20, seconds: 10 }
