name: stale-table
topic: network
about: Processes are paused or cut off while slots move, and miss routing tables.
seconds: 36
leastSeconds: 16 # so that most moves can finish
faults:
  - { do: moveSlots, slots: 16, every: 3 }
  - { do: pause, target: transfer of any, at: 4, seconds: 4 }
  - { do: cut, target: transfer of any, at: 12, seconds: 10 }
  - { do: cut, from: all of s2, to: all of arbiter, at: 25, seconds: 6 }
