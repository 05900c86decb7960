import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, it } from 'vitest'
import { programPath } from '../support/programs.ts'
import { root } from '../tidy/files.ts'

// Needs Linux, and root or `sudo` without a password. All processes and files end with the script.
it('HAProxy, nginx and keepalived work with the shipped files', async () => {
  for (const name of ['ip', 'curl', 'the stream module of nginx'] as const) programPath(name)
  const [command, ...words] = [
    ...(process.getuid?.() === 0 ? [] : ['sudo', '--non-interactive']),
    ...['unshare', '--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'],
    ...[process.execPath, 'test/support/machines/load-balancers.ts'],
    ...(['HAProxy', 'nginx', 'keepalived'] as const).map(name => programPath(name))
  ]
  const { stdout } = await promisify(execFile)(command!, words, { cwd: root })
  expect(stdout).toMatch(/^HAProxy .*\nnginx .*\nkeepalived .*\n$/)
})
