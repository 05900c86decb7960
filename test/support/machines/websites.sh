# One server behind the website of its operator, on Debian roots: nginx on a, and Caddy on b.
source /mnt/ringset/test/support/machines/helpers.sh
archive=$(echo ringset-*.tar.gz)
live=/etc/letsencrypt/live/chat.example.com
head -c 9000000 /dev/urandom >large

for turn in 'a 1 nginx /etc/nginx/conf.d/chat.conf' 'b 2 caddy /etc/caddy/Caddyfile'; do
  read -r name number server file <<<"$turn"
  echo "== $server"
  host=$name.example.com
  export RINGSET_DATA=$server
  publish "$number"
  tar -c --mode 644 fullchain.pem privkey.pem | ssh "$host" "mkdir -p $live; tar -x -C $live
    DEBIAN_FRONTEND=noninteractive apt-get -qq install --no-install-recommends $server >/dev/null"
  until curl --fail --silent "http://$host" >website.html; do sleep 0.2; done

  ringset deploy init "direct-$name" --hosts chat.example.com --acme you@example.com
  refused 'another program is using port 80' ringset deploy install "direct-$name" --archive "$archive"
  ssh "$host" '! ls -d /etc/ringset /opt/ringset 2>/dev/null | grep .'

  ringset deploy init "$server" --hosts chat.example.com --behind "$server" | sed -n '/{$/,/^}/p' >block.conf
  # Caddy would get its certificate from a public authority.
  sed "s#^\treverse_proxy#\ttls $live/fullchain.pem $live/privkey.pem\n&#" block.conf |
    ssh "$host" "cat >>$file; systemctl reload $server"

  if [[ $server == nginx ]]; then
    ssh "$host" 'mkdir /etc/systemd/system/ringset.service.d
      printf "[Service]\nEnvironment=NODE_OPTIONS=--wrong\n" >/etc/systemd/system/ringset.service.d/fail.conf'
    refused 'ringset.service did not start' ringset deploy install "$server" --archive "$archive"
    ssh "$host" '! systemctl list-units --no-legend --state=active,activating "ringset*" | grep . &&
      ! systemctl is-enabled ringset.service && rm -r /etc/systemd/system/ringset.service.d'
  fi
  ringset deploy install "$server" --archive "$archive"
  ringset send --as ann --to ann --file large
  ringset doctor --verbose | tee doctor.txt
  grep 'ok *public-address' doctor.txt
  # With accounts, users can write only to those who have a profile.
  ringset user invite bob >/dev/null
  api() { curl --fail-with-body --silent --no-buffer -H "Authorization: Bearer $(ringset user token "$1")" "https://chat.example.com/api/v1/$2" "${@:3}"; }
  api bob sync -d '{"device": "d", "waitSeconds": 0}'
  api cleo send-message -H 'Idempotency-Key: 1' -d '{"to": "bob", "text": "by HTTP"}'
  grep -m 1 'by HTTP' <(api bob 'events?device=d' --max-time 20)
  curl --fail --silent "http://$host" | cmp - website.html

  ssh "$host" systemctl start ringset-backup
  ringset send --as ann --to ann 'after the backup'
  ringset user ban bob
  ringset restore latest --yes
  # Only the replaced data directory has a record of the ban.
  ringset user show bob --json | grep '"banned": *true'
  ringset chat history --as ann --with ann | tee history.txt
  grep 'after the backup' history.txt && exit 1
  ringset chat download 1 --as ann --with ann -o "saved-$name"
  cmp large "saved-$name/large"

  ssh "$host" systemctl stop ringset-proxy
  refused 'Users cannot connect' ringset status
  # The generated block of nginx answers 503, and Caddy 502.
  refused 'status 50' ringset doctor
  ringset deploy uninstall --purge --yes
done
