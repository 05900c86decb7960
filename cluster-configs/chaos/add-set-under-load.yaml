name: add-set-under-load
topic: operations
about: A third set starts and receives its share of the slots.
seconds: 300
leastSeconds: 75
untilDone: true
faults:
  - { do: addSet, at: 2 }
expect: { errors: 0, refusals: 0 }
