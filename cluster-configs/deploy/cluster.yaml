# The configuration of all machines. After a change, run `ringset deploy update`.
# `ringset config explain` describes all fields.
cluster:
  name: {{name}}
  origins: [{{publicUrl}}]
  # The addresses from which nginx connects. Add those of new machines.
  proxies: &proxies {{proxies}}

entry:
  publicUrl: {{publicUrl}}
  trustedProxies: *proxies
  # `accounts`: see `ringset user invite`. `oidc`: your identity provider. See docs/use/sign-in.md.
  signIn: accounts

# One account must not fill the disks: 256 MiB are about two million short messages.
limits:
  storedBytesPerUser: 268435456

# Users can send files only if all entry points share a store: see docs/use/files.md.
# files:
#   s3: { url: https://s3.example.com/bucket, credentialsFile: /etc/ringset/secrets/s3-key }

# nginx has the public certificate, and encrypts its connections to the nodes too.
tls:
  useNodeCertificate: true

sets:
{{sets}}

nodes:
{{nodes}}
