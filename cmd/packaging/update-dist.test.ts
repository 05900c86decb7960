import { spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  utimesSync,
  writeFileSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import { type BuildOptions, updateDist } from './update-dist.ts'

let root: string
let builds: number

const write = (path: string, text: string): void => writeFileSync(join(root, path), text)
const read = (path: string): string => readFileSync(join(root, path), 'utf8')
const list = (path: string): string[] => readdirSync(join(root, path)).sort()

/** Writes a program and one chunk, which is named after the content of the source. */
async function build(folder: string): Promise<void> {
  builds++
  const version = read('src/main.ts')
  mkdirSync(join(folder, 'bin'))
  writeFileSync(join(folder, 'bin/ringset.js'), version)
  writeFileSync(join(folder, `bin/up-${version}.js`), version)
}

const update = (options: Partial<BuildOptions> = {}): Promise<void> =>
  updateDist({ root, inputs: ['src'], build, mayBeRunning: () => false, ...options })

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'ringset-dist-'))
  mkdirSync(join(root, 'src'))
  write('src/main.ts', 'one')
  await update()
  builds = 0
})
afterEach(() => rmSync(root, { recursive: true, force: true }))

describe('a build', () => {
  it('is skipped until an input changes or an output is missing', async () => {
    utimesSync(join(root, 'src/main.ts'), 1, 1)
    write('src/main.test.ts', 'test')
    await update()
    expect(builds).toBe(0)
    write('src/main.ts', 'two')
    await update()
    rmSync(join(root, 'dist/bin/up-two.js'))
    await update()
    expect(builds).toBe(2)
    expect(list('dist/bin')).toEqual(['ringset.js', 'up-two.js'])
  })

  it('keeps earlier chunks while the program runs', async () => {
    write('src/main.ts', 'two')
    await update({ mayBeRunning: () => true })
    expect(list('dist/bin')).toEqual(['ringset.js', 'up-one.js', 'up-two.js'])
    expect(read('dist/bin/ringset.js')).toBe('two')
  })

  it('keeps the earlier program if it cannot install a chunk, and is not current then', async () => {
    write('src/main.ts', 'two')
    mkdirSync(join(root, 'dist/bin/up-two.js'))
    await expect(update()).rejects.toThrow('EISDIR')
    expect(read('dist/bin/ringset.js')).toBe('one')
    write('src/main.ts', 'one')
    await update()
    expect(builds).toBe(2)
  })

  it('is not current if an input has changed while it ran', async () => {
    write('src/main.ts', 'two')
    await update({
      build: folder => {
        write('src/main.ts', 'three')
        return build(folder)
      }
    })
    write('src/main.ts', 'two')
    await update()
    expect(read('dist/bin/ringset.js')).toBe('two')
  })

  it('runs once for concurrent calls', async () => {
    write('src/main.ts', 'two')
    await Promise.all([update(), update(), update()])
    expect(builds).toBe(1)
  })

  it('that is killed leaves the earlier program, and the next one cleans up', async () => {
    write('src/main.ts', 'two')
    const program = `
      import { updateDist } from '${new URL('update-dist.ts', import.meta.url)}'
      const build = () => new Promise(() => { console.log('building'); process.stdin.resume() })
      await updateDist({ root: ${JSON.stringify(root)}, inputs: ['src'], build })`
    const child = spawn(process.execPath, ['--input-type=module', '-e', program])
    onTestFinished(() => void child.kill('SIGKILL'))
    await once(child.stdout, 'data')
    const next = update()
    expect(read('dist/bin/ringset.js')).toBe('one')
    child.kill('SIGKILL')
    await next
    expect(read('dist/bin/ringset.js')).toBe('two')
    expect(list('.')).toEqual(['dist', 'node_modules', 'src'])
  })
})
