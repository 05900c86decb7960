name: leader-pause
topic: processes
proves: A paused leader is replaced, and returns no stale data when it continues.
seconds: 30
faults:
  - { do: pause, target: leader of any, every: 7, seconds: 3 }
expect: { firstAckMs: 800 }
