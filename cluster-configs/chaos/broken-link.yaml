name: broken-link
topic: network
about: Single links break, between two leaders and between a leader and a follower.
seconds: 40
leastSeconds: 40 # each cut must outlast the liveness bound
faults:
  - { do: cut, from: leader of s1, to: leader of s2, at: 2, seconds: 11 }
  - { do: cut, from: leader of s1, to: follower of s1, at: 15, seconds: 11 }
  - { do: cutOneWay, from: follower of s2, to: leader of s2, at: 28, seconds: 11 }
