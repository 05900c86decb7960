import { spawnSync } from 'node:child_process'
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { builtProgram } from '../support/test-cluster.ts'

it('the next step after `deploy init` quotes a folder with a space', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'ringset-next-'))
  const hosts = ['--hosts', '127.0.0.1', '--public-url', 'https://localhost']
  const words = [builtProgram, 'deploy', 'init', 'my deploy', ...hosts]
  const { stdout, stderr } = spawnSync(process.execPath, words, { cwd: folder.path })
  expect(`${stdout}`, `${stderr}`).toContain("deploy install 'my deploy' --admin NAME")
})
