import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { requireTools } from '@ringset/tools/installed.ts'
import { expect, it } from 'vitest'
import { readText } from '../tidy/files.ts'

it('missing, partly installed and outdated tools are refused with the remedy', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'ringset-tools-'))
  const write = (name: string, value: object) =>
    writeFileSync(join(folder.path, name), JSON.stringify(value))
  const lock = (versions: Record<string, string>) => ({
    packages: Object.fromEntries(
      Object.entries(versions).map(([name, version]) => [`node_modules/${name}`, { version }])
    )
  })
  const check = () => requireTools(folder.path)
  write('package.json', { dependencies: { linter: '2.0.0' } })
  write('package-lock.json', lock({ linter: '2.0.0', parser: '1.1.0', 'other-platform': '1.0.0' }))
  expect(check).toThrow('not installed. Run `npm run tools`')
  mkdirSync(join(folder.path, 'node_modules'))
  expect(check).toThrow('not installed')

  const record = 'node_modules/.package-lock.json'
  for (const stale of [{}, { linter: '1.0.0' }, { linter: '2.0.0', parser: '1.0.0' }]) {
    write(record, lock(stale))
    expect(check).toThrow('outdated. Run `npm run tools`')
  }
  write(record, lock({ linter: '2.0.0', parser: '1.1.0' }))
  expect(check).not.toThrow()
})

it("the editor's setting names a formatter that uses our configuration", async () => {
  const formatter = JSON.parse(readText('.vscode/settings.json'))['biome.lsp.bin']
  const running = promisify(execFile)(formatter, ['format', '--stdin-file-path=src/a.ts'])
  running.child.stdin!.end('let a = "b";')
  expect((await running).stdout).toBe("let a = 'b'\n")
})
