import { once } from 'node:events'
import { pause } from '@ringset/base/async'
import { programArguments } from '@ringset/operations/launch'
import { LogicClient } from '@ringset/sdk/internal/backend'

const variable = 'RINGSET_SAMPLE_HANDLER'
const workMs = 20

const quoted = (word: string): string => `'${word.replaceAll("'", `'\\''`)}'`

/** The shell command of the drill's built-in instance. @param name the name of its handler. */
export function sampleCommand(name: string): string {
  const words = [process.execPath, ...programArguments(), 'chaos', 'list']
  return `${variable}=${quoted(name)} exec ${words.map(quoted).join(' ')}`
}

/**
 * The entry point of the process that `sampleCommand` starts. The process exits at the end of its
 * input.
 */
export async function serveIfSampleInstance(): Promise<void> {
  const { [variable]: name, RINGSET_ROUTERS, RINGSET_CREDENTIAL, RINGSET_INSTANCE } = process.env
  if (name === undefined) return
  const logic = new LogicClient({
    addresses: RINGSET_ROUTERS!.split(','),
    credentialFile: RINGSET_CREDENTIAL!,
    name: RINGSET_INSTANCE!
  })
  await logic.serve({
    [name]: async ({ data }) => {
      process.stdout.write(`ran ${data.id}\n`)
      await pause(workMs)
    }
  })
  process.stdout.write(`ready ${name}\n`)
  await once(process.stdin.resume(), 'end')
  await logic.close()
  process.exit()
}
