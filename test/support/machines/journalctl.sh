#!/bin/bash
# journalctl ... --unit=UNIT, for the services of systemctl.sh.
unit=${!#}
tail -n 15 "/var/log/${unit#*=}"
