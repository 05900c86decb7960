name: clock-jumps
topic: processes
about: Wall clocks jump by hours, even during a leader change.
seconds: 30
faults:
  - { do: clockOffset, target: leader of any, every: 5, seconds: 3, offsetMs: 3600000 }
  - { do: clockOffset, target: follower of any, every: 7, seconds: 4, offsetMs: -7200000 }
  - { do: clockOffset, target: all of arbiter, at: 12, seconds: 6, offsetMs: -600000 }
  - { do: kill, target: leader of any, at: 16, seconds: 10 }
expect: { errors: 0, firstAckMs: 4000 }
