name: one-way-partition
topic: network
about: A leader can only send, or only receive.
seconds: 30
faults:
  - { do: cutOneWay, from: leader of any, to: followers of any, at: 2, seconds: 5 }
  - { do: cutOneWay, from: followers of any, to: leader of any, at: 11, seconds: 5 }
  - { do: cutOneWay, from: leader of s1, at: 20, seconds: 5 }
expect: { firstAckMs: 800 }
