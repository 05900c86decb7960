# Drills against the installation of docs/operate/three-machines.md, for world.sh. The steps are
# those of docs/operate/chaos.md. Each drill leaves a report folder, which the test judges.
PS4='+ $SECONDS s: '
healthy() { until ringset status >status.txt; do sleep 1; done; }
# Waits until the drill in the background has printed a text.
said() { until grep -qs "$1" "$2"; do kill -0 $! || { cat "$2"; exit 1; }; sleep 1; done; }

echo '== Deploy'
ringset deploy init --hosts a.example.com,b.example.com,c.example.com --sets 3 \
  --public-url https://chat.example.com --certificate fullchain.pem --key privkey.pem
# All machines see this folder.
install -d -m 777 /mnt/files
echo 'files: { folder: /mnt/files, reserveBytes: 0 }' >>deploy/cluster.yaml
ringset deploy install
export RINGSET_DATA=deploy RINGSET_CONNECT=a.example.com:7011,b.example.com:7011,c.example.com:7011
healthy
ringset chaos list --attach >before.txt

echo '== Pull a cable'
ringset chaos run observe --attach --seed 1 --report observe 2>observe.txt &
said 'inject your faults' observe.txt
ip link set port-a down
sleep 5
ip link set port-a up
healthy
kill -TERM $!
wait $! || cat observe.txt

echo '== Opt in'
sed -i 's/^cluster:/&\n  faultControl: true/' deploy/cluster.yaml
ringset deploy install
ringset node restart
ringset chaos list --attach | tee after.txt

for name in minority-partition set-down; do
  echo "== $name"
  healthy
  ringset chaos run $name --attach --seed 1 --accept-outages --report $name || true
done

echo '== Kill a drill on a machine during its faults'
cat >/mnt/killed.yaml <<END
name: killed
workload: { users: 4, messagesPerSecond: 10 }
faults:
  - { do: isolate, target: all of s2, at: 0, seconds: 25 }
  - { do: kill, target: node m2, at: 1, seconds: 8 }
  - { do: pause, target: node m3, at: 1, seconds: 8 }
  - { do: delay, target: node m1, at: 3, seconds: 25 }
END
on_a='env NODE_EXTRA_CA_CERTS=/mnt/operator/public-ca.pem RINGSET_DATA=/var/lib/ringset ringset'
ssh a.example.com "exec $on_a chaos run /mnt/killed.yaml --attach --seed 1 --accept-outages" 2>killed.txt &
said 'delayed the links between m1' killed.txt
kill -KILL $!
ringset status >broken.txt && exit 1
healthy
ssh a.example.com "$on_a chaos undo" | tee undo.txt
while ringset user list | grep ringset-probe; do sleep 1; done
while find /mnt/files -type f -size 16k | grep .; do sleep 1; done
