name: flapping-link
topic: network
about: Links are interrupted, slow or lossy.
seconds: 45
faults:
  - { do: flap, target: follower of any, at: 2, seconds: 6, flapMs: 300 }
  - { do: flap, from: leader of any, to: follower of any, at: 10, seconds: 6, flapMs: 700 }
  - { do: delay, target: follower of any, at: 17, seconds: 5, delayMs: 40, jitterMs: 30 }
  - { do: loss, target: leader of any, at: 23, seconds: 20, share: 0.02 }
