import { existsSync, statSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import { dataFolder, installed, loadConfig } from '@ringset/control/config'
import { type DataOptions, wholeNumber, withExample, withFoundData } from '@ringset/operations/cli'
import { pathsOf, quoted, unitOf } from '@ringset/operations/deploy'
import { clean, StopSignals, writeOut } from '@ringset/operations/terminal'
import type { Command } from 'commander'
import { accessTo, withSsh } from '../machines/site-options.ts'

interface LogsOptions extends DataOptions {
  readonly lines: number
  readonly follow?: true
  readonly ssh?: string
}

/** Returns the last lines of a log, and on each later call the lines added since. */
type LogReader = () => Promise<string[]>

const pollMs = 1_000
const readBytesMax = 16 * 1024 * 1024
const cursorPrefix = '-- cursor: '

/**
 * @command node logs: print the log of a node, as JSON lines
 * @order 20
 * @json node logs: always JSON lines
 */
export function configureLogs(command: Command): void {
  command
    .argument('<id>', 'the node')
    .option('-n, --lines <n>', 'number of recent lines', wholeNumber(1, 10_000), 50)
    .option('-f, --follow', 'keep printing new lines until Ctrl-C')
  withExample(withSsh(withFoundData(command)), 'ringset node logs s1-a --follow')
  command.action(async (id: string, options: LogsOptions) => {
    const read = readerOf(id, options)
    using signals = new StopSignals()
    do {
      await writeOut((await read()).map(line => `${clean(line)}\n`).join(''))
      if (options.follow) await pause(pollMs, signals.stop)
    } while (options.follow && !signals.stop.aborted)
  })
}

function readerOf(id: string, options: LogsOptions): LogReader {
  const { data } = options
  const folder = dataFolder(data)
  const deployed = data === installed.data ? installed.config : pathsOf(data).config
  const configFile = [folder.configFile, deployed].find(existsSync)
  if (configFile === undefined) {
    const text = `${folder.root} has neither a local cluster nor a deployment. Under another supervisor, use its command, such as \`kubectl logs\``
    throw new RingsetError('USAGE', text)
  }
  const { nodes } = loadConfig(configFile)
  const node = nodes.find(one => one.id === id)
  if (node === undefined) {
    const known = nodes.map(one => one.id).join(', ')
    throw new RingsetError('NODE_UNKNOWN', `there is no node ${id}; the nodes are ${known}`)
  }
  if (configFile !== deployed) return fileReader(folder.nodeLogFile(id), options.lines)
  const unit = unitOf(node, nodes.filter(({ host }) => host === node.host).indexOf(node))
  return journalReader(node.host, unit, options)
}

function fileReader(path: string, count: number): LogReader {
  let offset: number | undefined
  return async () => {
    const { size } = statSync(path)
    const isFirst = offset === undefined
    // Start over if the file has shrunk, because a log rotation truncates it.
    const start = offset === undefined || offset > size ? Math.max(0, size - readBytesMax) : offset
    const file = await open(path)
    const buffer = Buffer.alloc(Math.min(size - start, readBytesMax))
    await file.read({ buffer, position: start }).finally(() => file.close())
    const complete = buffer.subarray(0, buffer.lastIndexOf('\n') + 1)
    offset = start + complete.length
    return complete
      .toString()
      .split('\n')
      .slice(isFirst ? -count - 1 : 0, -1)
  }
}

/**
 * Reads a unit's journal by polling, so that no process is left on the machine if this command is
 * killed.
 */
function journalReader(host: string, unit: string, options: LogsOptions): LogReader {
  const { shell } = accessTo(options.data, options)
  let start = `--lines=${options.lines}`
  return async () => {
    const script = `journalctl --no-pager --quiet --output=cat --show-cursor ${start} --unit=${quoted(unit)}`
    const lines = (await shell(host, script)).split('\n').filter(line => line !== '')
    if (lines.at(-1)?.startsWith(cursorPrefix)) {
      start = `--after-cursor=${quoted(lines.pop()!.slice(cursorPrefix.length))}`
    }
    return lines
  }
}
