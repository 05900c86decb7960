name: observe
topic: outages
proves: No message is lost while you pull a cable or run another fault tool, and all users are served afterwards.
seconds: 600
externalFaults: true
byNameOnly: true
