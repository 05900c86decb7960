# The configuration shared by all machines. After a change, run `ringset deploy install` and
# `ringset node restart`. `ringset config explain` describes all fields.
cluster:
  name: {{name}}
  # At least 256 for each set. It cannot be changed after the first start.
  slotCount: {{slotCount}}
  origins: [{{publicUrl}}]
  # The addresses from which nginx connects.
  proxies: &proxies {{proxies}}

entry:
  publicUrl: {{publicUrl}}
  trustedProxies: *proxies
  # `accounts`: see `ringset user invite`. `oidc`: your identity provider. See docs/operate/sign-in.md.
  signIn: accounts

# Keeps one account from filling the disks. 256 MiB is about two million short messages.
limits:
  storedBytesPerUser: 268435456

# Nightly backups. This folder is lost with its machine: see docs/operate/one-server.md.
backup:
  to: /var/lib/ringset/repository

# The event journal: see docs/build/events.md.
events:
  keepMs: 86400000

# nginx serves the public certificate and encrypts its connections to the nodes too.
tls:
  useNodeCertificate: true

sets:
{{sets}}

nodes:
{{nodes}}
