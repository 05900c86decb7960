import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { root } from '../tidy/files.ts'
import { programPath } from './programs.ts'

export const pythonPackage = join(root, 'src/sdk/python')
export const pythonEnv = { ...process.env, PYTHONPATH: pythonPackage, PYTHONDONTWRITEBYTECODE: '1' }

/** A process with the Python client in `folder` as `logic`. */
export function pythonConsole(
  credentialFile: string,
  addresses: readonly string[],
  { folder, flags } = { folder: pythonPackage, flags: ['-X', 'dev'] }
) {
  const script = join(root, 'test/integration/python/console.py')
  const words = [...flags, script, credentialFile, ...addresses]
  const child = spawn(programPath('Python'), words, { env: { ...pythonEnv, PYTHONPATH: folder } })
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  let errors = ''
  child.stderr.on('data', data => {
    errors += data
  })
  const closed = new Promise(resolve => child.once('close', resolve))
  return {
    /** Only one evaluation may run at a time. */
    async evaluate<T>(expression: string): Promise<T> {
      child.stdin.write(`${expression}\n`)
      const { done, value } = await lines.next()
      if (done) throw new Error(await closed.then(() => errors))
      return JSON.parse(value)
    },
    /** Resolves with the warnings, except those about a slow machine. */
    async close(): Promise<string> {
      child.stdin.end()
      await closed
      return errors.replace(/^Executing <.* seconds\n/gm, '')
    }
  }
}
