name: remove-set-under-load
topic: operations
about: A set moves its slots to the other sets and is removed.
seconds: 400
leastSeconds: 120
untilDone: true
faults:
  - { do: addSet, at: 1 }
  - { do: removeSet, at: 2 }
expect: { errors: 0, refusals: 0 }
