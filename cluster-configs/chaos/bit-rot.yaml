name: bit-rot
topic: disks
proves: A flipped bit in the log of a stopped replica is detected and repaired from the other replicas.
seconds: 40
faults:
  - { do: bitRot, target: follower of any, at: 4, seconds: 1 }
  - { do: bitRot, target: leader of any, at: 20, seconds: 1 }
