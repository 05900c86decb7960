name: leader-pause
topic: processes
about: The leader of a set is paused repeatedly.
seconds: 30
arbiters: 1
faults:
  - { do: pause, target: leader of any, every: 7, seconds: 3 }
expect: { firstAckMs: 800 }
