name: node-pressure
topic: processes
about: Nodes of one set get a fifth of a CPU, or little free memory.
seconds: 40
faults:
  - { do: cpuPressure, target: leader of s1, at: 2, seconds: 6 }
  - { do: cpuPressure, target: follower of s1, at: 10, seconds: 5 }
  - { do: memoryPressure, target: leader of s1, at: 17, seconds: 20 }
expect: { firstAckMs: 4000, untouchedMs: 500 }
