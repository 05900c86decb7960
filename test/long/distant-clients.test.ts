import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { runOnMachines } from '../support/machines.ts'
import { programPath } from '../support/programs.ts'

const runSeconds = hangTimeoutMs(200_000) / 1_000
const timeout = (runSeconds + 20) * 1_000

const script = `
ringset deploy init --hosts a.example.com --cores 2 \\
  --public-url https://chat.example.com --certificate fullchain.pem --key privkey.pem
ringset deploy install
(echo 720; sleep infinity) |
  python3 /mnt/ringset/test/support/machines/distance.py 10.99.0.1=near 10.99.0.2=far >distance.txt &
until grep -qs ready distance.txt; do sleep 0.1; done
ssh b.example.com 'set -e
  ip address add fd00::2/64 dev eth0 nodad
  ip neighbour add 10.99.0.77 lladdr 02:00:00:00:00:77 dev eth0
  rm -f /etc/hosts /etc/resolv.conf
  printf "nameserver %s\\n" 10.99.0.77 127.0.0.1 >/etc/resolv.conf
  cd /mnt/ringset
  NODE_EXTRA_CA_CERTS=/mnt/operator/public-ca.pem \\
    node test/support/machines/distant-clients.ts /mnt/operator/deploy'
`

it('clients connect with a dead name server, no IPv6 route and a round trip of 720 ms', {
  timeout
}, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-distant-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  programPath('Python')
  const { code, stdout, transcript } = await runOnMachines(folder, script, runSeconds)
  expect(code, transcript).toBe(0)
  expect(stdout).toContain('the user sent #1\nthe back end sent #2\n')
})
