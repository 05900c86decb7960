# Backups and a restore in containers. The test writes the launchers in `run`, and defines
# `before_start MACHINE NUMBER`, which restores the backup that `$backup` names.
source /mnt/ringset/test/support/machines/helpers.sh
inside() { ssh "$1.example.com" sh "/mnt/operator/run/$1/$2" "${@:3}"; }
on_a() { inside a node "$@"; }
start() {
  pids=()
  for place in a:1 b:2 c:3; do
    before_start "${place%:*}" "${place#*:}"
    for service in node backup; do
      ssh "${place%:*}.example.com" exec sh "/mnt/operator/run/${place%:*}/$service" >>"${place%:*}-$service.log" 2>&1 &
      pids+=($!)
    done
  done
  until on_a set replica hand-over s1 --replica 1; do kill -0 "${pids[@]}"; sleep 1; done
}
stop() { kill "${pids[@]}"; wait "${pids[@]}"; }
# The proxy does not run, so users write through the server API.
call() {
  curl --fail-with-body --silent --insecure "https://10.99.0.1:7090/v1/$1" -H "Authorization: Bearer $key" -d "$2"
}
say() { call send-message "{\"from\": \"ann\", \"to\": \"ann\", \"text\": \"$1\"}"; }
history() {
  call list-messages '{"uid": "ann", "to": "ann"}' |
    node -p 'JSON.parse(fs.readFileSync(0)).messages.map(one => `ann: ${one.text}`).join("\n")'
}

backup=
start
echo '== The first backups need no command'
for name in a b c; do until grep -q 'wrote and verified' $name-backup.log; do kill -0 "${pids[@]}"; sleep 1; done; done
key=$(on_a app key create test --scope messages:read,messages:write)
on_a api update-profile uid=ann name=Ann
say 'before the backup'
inside a node backup run
refused FOLDER_READ_ONLY inside a node backup create /backup
say 'after the backup'
(on_a doctor --verbose || true) | tee doctor.txt
grep 'would be lost with them' doctor.txt

echo '== Restore'
backup=$(inside a backup backup list | awk '/yes/ { print $1; exit }')
refused 'first stop node' before_start a 1
for name in b c; do
  ssh a.example.com tar -c -C /var/lib/volume repository | ssh $name.example.com tar -x -C /var/lib/volume
done
stop
start
on_a restore "$backup" --label monday --yes
history | tee restored.txt

echo '== A later start does not restore again'
say later
stop
start
until history | grep later; do sleep 1; done
stop
(on_a doctor --verbose || true) | tee -a doctor.txt
