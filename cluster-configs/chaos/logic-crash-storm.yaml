name: logic-crash-storm
topic: processes
about: Logic processes are killed one after the other and all at once.
seconds: 33
sets: 1
layout: apart
faults:
  - { do: kill, target: logic of any, every: 2, times: 5, seconds: 0.5 }
  - { do: kill, target: node s1-l1, at: 14, seconds: 1 }
  - { do: kill, target: node s1-l2, at: 14, seconds: 1 }
  - { do: kill, target: logic of any, at: 18, seconds: 0.5 }
  - { do: kill, target: logic of any, at: 21, seconds: 10 }
expect: { errors: 0 }
