name: rolling-restart
topic: operations
about: Each node of the sets shuts down gracefully and restarts.
seconds: 46
faults:
  - { do: terminate, target: node s1-a, at: 2, seconds: 0.2, alone: true }
  - { do: terminate, target: node s1-b, at: 8, seconds: 0.2, alone: true }
  - { do: terminate, target: node s1-c, at: 14, seconds: 0.2, alone: true }
  - { do: terminate, target: node s2-a, at: 20, seconds: 0.2, alone: true }
  - { do: terminate, target: node s2-b, at: 26, seconds: 0.2, alone: true }
  - { do: terminate, target: node s2-c, at: 32, seconds: 10, alone: true }
expect: { errors: 0 }
