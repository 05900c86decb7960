name: node-pressure
topic: processes
proves: A node with a fifth of a CPU, or with little free memory, slows down only its own set, and no message is lost.
seconds: 30
faults:
  - { do: cpuPressure, target: leader of any, at: 2, seconds: 6 }
  - { do: cpuPressure, target: follower of any, at: 10, seconds: 5 }
  - { do: memoryPressure, target: leader of any, at: 17, seconds: 10 }
expect: { firstAckMs: 4000 }
