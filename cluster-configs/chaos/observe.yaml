name: observe
topic: outages
about: You pull a cable or run another fault tool.
seconds: 600
externalFaults: true
byNameOnly: true
