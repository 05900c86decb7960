import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { installTools } from '@ringset/tools/install.ts'
import { expect, it, onTestFinished, vi } from 'vitest'
import { readText } from '../tidy/files.ts'

it('tools are installed once for each lock file, and a failure is repaired', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-tools-'))
  const notices = vi.spyOn(console, 'error').mockImplementation(() => {})
  // As in `npm test -w`.
  vi.stubEnv('npm_config_workspace', '@ringset/sdk')
  vi.stubEnv('npm_config_loglevel', 'silent')
  onTestFinished(() => {
    notices.mockRestore()
    vi.unstubAllEnvs()
    rmSync(folder, { recursive: true })
  })
  const write = (name: string, value: object) =>
    writeFileSync(join(folder, name), JSON.stringify(value))
  const dependOn = (name: string): void => {
    const dependencies = { [name]: `file:../${name}` }
    mkdirSync(join(folder, name))
    write(`${name}/package.json`, { name })
    write('package.json', { dependencies })
    const link = { [`node_modules/${name}`]: { resolved: `../${name}`, link: true } }
    write('package-lock.json', {
      lockfileVersion: 3,
      packages: { '': { dependencies }, [`../${name}`]: {}, ...link }
    })
  }

  const installed = () => readdirSync(join(folder, 'node_modules'))

  writeFileSync(join(folder, '.npmrc'), 'audit=false')
  dependOn('first')
  await Promise.all([installTools({ folder }), installTools({ folder })])
  await installTools({ folder })
  expect(notices.mock.calls.join().match(/Installing/g)).toHaveLength(1)
  expect(installed()).toContain('first')

  writeFileSync(join(folder, 'package-lock.json'), 'damaged')
  await expect(installTools({ folder })).rejects.toThrow('could not be installed')
  // A failed npm must not have touched the installation.
  expect(installed()).toContain('first')
  dependOn('second')
  await installTools({ folder })
  expect(installed()).toContain('second')
  expect(readdirSync(folder).filter(name => name.includes('staging'))).toEqual([])
})

it("the editor's setting names a formatter that uses our configuration", async () => {
  const formatter = JSON.parse(readText('.vscode/settings.json'))['biome.lsp.bin']
  const running = promisify(execFile)(formatter, ['format', '--stdin-file-path=src/a.ts'])
  running.child.stdin!.end('let a = "b";')
  expect((await running).stdout).toBe("let a = 'b'\n")
})
