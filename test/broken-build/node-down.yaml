name: node-down
proves: A set serves its users as usual while one of its nodes is down.
seconds: 8
faults:
  - { do: kill, target: leader of s1, at: 1, seconds: 6 }
