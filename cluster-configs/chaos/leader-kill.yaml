name: leader-kill
topic: processes
proves: When the leader of a set is killed repeatedly, no message is lost, and messages flow again at once.
seconds: 30
faults:
  - { do: kill, target: leader of any, every: 4, seconds: 1, alone: true }
expect: { errors: 0, firstAckMs: 500 }
