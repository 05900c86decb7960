import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createAuthority, issueCertificate } from '@ringset/control/authority'
import { root } from '../tidy/files.ts'
import { programPath } from './programs.ts'

/**
 * Runs a shell script as the operator of three machines in network namespaces; see
 * machines/world.sh. Needs Linux, and root or `sudo` without a password. All processes end with the
 * script.
 *
 * @param folder the working directory. It gets `fullchain.pem` and `privkey.pem` for
 * chat.example.com, and `due.pem` and `expired.pem` with their keys. Links in its folder `programs`
 * are on the PATH of all machines.
 * @param spares further machines, such as `d` for d.example.com at 10.99.0.4.
 */
export async function runOnMachines(
  folder: string,
  script: string,
  timeoutSeconds: number,
  spares: readonly string[] = []
) {
  for (const name of [
    'nginx',
    'the stream module of nginx',
    'ip',
    'curl',
    'node_exporter'
  ] as const)
    programPath(name)
  const authority = await createAuthority()
  const hosts = ['chat.example.com', '10.99.0.100']
  const issue = (days: number) =>
    issueCertificate(authority, { role: 'node', name: 'public', hosts }, days)
  const [{ certificate, key }, due, expired] = await Promise.all([
    issue(90),
    issue(0.2),
    issue(-0.5)
  ])
  const files = {
    'public-ca.pem': authority.certificate,
    'fullchain.pem': certificate,
    'privkey.pem': key,
    'due.pem': due.certificate + due.key,
    'expired.pem': expired.certificate + expired.key,
    'script.sh': script
  }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text)
  const [command, ...words] = [
    ...(process.getuid?.() === 0 ? [] : ['sudo', '--non-interactive']),
    ...['unshare', '--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'],
    ...['bash', join(root, 'test/support/machines/world.sh'), root, process.execPath, folder],
    ...['script.sh', `${timeoutSeconds}`, ...spares]
  ]
  const env = { PATH: process.env.PATH, NO_COLOR: '1' }
  const child = spawn(command!, words, { env, stdio: ['ignore', 'pipe', 'pipe'] })
  let stdout = ''
  /** Both streams, with each command before its output. */
  let transcript = ''
  child.stdout.on('data', text => {
    stdout += text
    transcript += text
  })
  child.stderr.on('data', text => {
    transcript += text
  })
  const [code] = (await once(child, 'close')) as [number | null]
  return { code, stdout, transcript }
}
