import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import { readText, root } from '../tidy/files.ts'

const run = promisify(execFile)

it('the npm package installs the libraries that the SDK imports, and few others', () => {
  const { dependencies } = JSON.parse(readText('package.json'))
  const files: string[] = JSON.parse(readText('dist/build.json')).files
  const imported = files
    .filter(path => path.startsWith('src/') && !path.includes('react-native'))
    .flatMap(
      path =>
        readText(`dist/${path}`).match(
          /(?<=^(import|export) .*from ')(@[\w-]+\/)?\w[\w.-]*(?=['/])/gm
        ) ?? []
    )
  expect(imported).toContain('ws')
  expect(imported.filter(name => !(name in dependencies))).toEqual([])
  const { packages } = JSON.parse(readText('package-lock.json'))
  expect(Object.values<{ dev?: true }>(packages).filter(({ dev }) => !dev).length).toBeLessThan(110)
})

// Other builds of Node.js cannot be packed.
it.runIf(
  `${(process.config.variables as Record<string, unknown>).node_shared_openssl}` === 'false'
)(
  'the archive runs without Node.js and the clone, and has each library that the program loads',
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'ringset-archive-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    const pack = ['--import', 'tsx', 'cmd/packaging/pack-archive.ts', folder]
    const archive = (await run(process.execPath, pack, { cwd: root })).stdout.trim()
    await run('tar', ['-x', '-z', '-f', archive, '-C', folder])
    const home = archive.replace('.tar.gz', '')
    mkdirSync(join(folder, 'bin'))
    for (const name of ['dirname', 'readlink'])
      symlinkSync(`/usr/bin/${name}`, join(folder, 'bin', name))
    const options = { cwd: folder, env: { PATH: join(folder, 'bin') } }
    const init = await run(
      join(home, 'ringset'),
      ['deploy', 'init', '--hosts', '10.0.0.1'],
      options
    )
    expect(init.stdout).toContain(`Next: ${home}/ringset deploy install`)
    const loads = "for (const name of ['level', 'msgpackr', 'pg', 'acme-client']) require(name)"
    await run(join(home, 'node'), ['-e', loads], { ...options, cwd: join(home, 'dist/bin') })
    expect(readFileSync(join(home, 'dist/bin/licenses.txt'), 'utf8')).toContain(
      '==== fastify (MIT)'
    )
    expect(readdirSync(join(home, 'node_modules'))).not.toContain('fastify')
  }
)
