/** Runs the README's tour and the CLI's listing commands against an installed program. */
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { freePorts } from '@ringset/operations/launch'
import { connect } from '@ringset/sdk/client'
import pMap from 'p-map'
import { expect } from 'vitest'
import { createProgram, leavesOf } from '../../cmd/program.ts'
import { blocks, readText } from '../tidy/files.ts'
import { outdatedWords } from './shown-output.ts'

const name = 'Jürgen 李雷 Юлия محمد 🙂'
const uid = 'zoë'
const group = '茶会'
const inGroup = `--as ${uid} --group ${group}`

/** Each command depends on those before it. */
const preparations = [
  `user invite jo --name '${name}'`,
  `api update-profile uid=${uid} name='${name}'`,
  `group create ${group} --as ${uid} --title '${name}' --joining open`,
  `send ${inGroup} '${name}'`
]

/** The arguments of a command, and a text that it must print. */
type Listing = readonly [words?: string, printed?: string]

const listings: Readonly<Record<string, Listing>> = {
  'node arbiter list': [],
  'backup list': ['--repository "$PWD"'],
  'app bot list': [],
  'chat call list': [],
  'chaos list': [],
  'config history': [],
  'api list-conversations': [`uid=${uid}`, group],
  'app events list': ['', group],
  'app events sinks': [],
  'app canary list': [],
  'group find': [`--as ${uid}`, group],
  'group list': ['', group],
  'group members': [group, uid],
  'chat history': [inGroup, name],
  'app key list': [],
  'set pin list': [],
  'tenant list': [],
  'deploy pki show': [],
  'node list': [],
  'set list': ['', 's1'],
  'api find-profiles': ['text=Jürgen', uid],
  'user push list': [uid],
  'chat search': [`--as ${uid} Юлия`, 'Юлия'],
  'user devices': [uid],
  'user guests': [],
  'user list': ['', 'Jürgen'],
  'user sign-ins': [uid],
  'user team-links': [],
  'app webhook list': [`${group} --as ${uid}`]
}
/** These need an event sink. */
const notRun = ['app events attempts', 'app events refused']

async function listingCommands(): Promise<string[]> {
  return leavesOf(await createProgram()).flatMap(([name, command]) =>
    name.endsWith(' list') || command.description().startsWith('list ') ? name : []
  )
}

export interface Installation {
  /** The folder of the program. */
  readonly home: string
  /** The command line that runs it. */
  readonly program: readonly string[]
}

interface Shell {
  readonly env: Record<string, string | undefined>
  /** Runs a line that names the usual ports, and returns its output. */
  run(line: string, at?: Installation): Promise<string>
  url(usualPort: number): string
}

/**
 * Runs a configuration of the installation on free ports, in a folder with a name in several
 * scripts. @param change is applied to the text of the configuration.
 */
export async function withCluster(
  installation: Installation,
  configName: string,
  change: (text: string) => string,
  work: (shell: Shell) => Promise<void>
): Promise<void> {
  const file = join(installation.home, 'cluster-configs', configName)
  const text = readFileSync(file, 'utf8')
  const usual: string[] = text.match(/\b7\d{3}\b/g)!
  const free = await freePorts(usual.length)
  const withPorts = (text: string) =>
    text.replaceAll(/\b7\d{3}\b/g, port => `${free[usual.indexOf(port)]}`)
  writeFileSync(file, change(withPorts(text)))
  const cwd = mkdtempSync(join(installation.home, name))
  const env = { PATH: process.env.PATH, COLUMNS: '200' }
  const run = async (line: string, { program } = installation): Promise<string> => {
    const script = `ringset() { '${program.join("' '")}' "$@"; }\n${withPorts(line)}`
    const { stdout } = await promisify(execFile)('bash', ['--norc', '-ec', script], {
      cwd,
      env
    }).catch(error => {
      throw Object.assign(error, { message: error.message + error.stdout })
    })
    return stdout
  }
  try {
    const chosen = configName === 'local.yaml' ? '' : `-c '${file}'`
    expect(await run(`ringset up --detach --data "$PWD/.ringset" ${chosen}`)).toContain(name)
    await work({ env, run, url: port => withPorts(`http://127.0.0.1:${port}`) })
  } finally {
    await run('ringset down')
  }
}

/** A user of the chat page writes to a service, which answers by the API. */
async function expectService(entry: string, api: string, key: string) {
  expect(await (await fetch(entry)).text()).toContain('<html')
  await using user = await connect({ entry, user: 'cid' })
  const { msgid } = await user.send({ to: 'shop' }, 'a question')
  const answer = await fetch(`${api}/v1/send-message`, {
    method: 'POST',
    headers: { authorization: `Bearer ${key}` },
    body: JSON.stringify({ from: 'shop', to: 'cid', text: 'an answer' })
  })
  expect(await answer.json()).toMatchObject({ msgid: msgid + 1 })
}

/** The tour's command lines, each with the output that the README shows directly after it. */
function tourSteps(): { line: string; shown: string }[] {
  const parts = readText('README.md').split(/^## /m)
  const tour = parts.find(part => part.startsWith('A tour'))!
  return tour.split(/^(?=```sh$)/m).flatMap(part => {
    const lines = blocks(part, 'sh').flatMap(block => block.trim().split(/(?<!\\)\n/))
    const shown = blocks(part, 'text').join('')
    return lines.map((line, i) => ({ line, shown: i === lines.length - 1 ? shown : '' }))
  })
}

/**
 * The first installation starts its default cluster. The installations take turns running the
 * tour's commands.
 */
export function takeTour(installations: readonly Installation[]): Promise<void> {
  const withFewSlots = (text: string) => text.replace('name: local', '$&\n  slotCount: 16')
  return withCluster(installations[0]!, 'local.yaml', withFewSlots, async ({ env, run, url }) => {
    const [setPath, ...steps] = tourSteps()
    const inHome = `cd '${installations[0]!.home}'; ${setPath!.line}\n command ringset --version`
    expect(await run(inHome)).toMatch(/^\d+\.\d+\.\d+/)
    expect(steps.filter(({ line }) => line.includes('node kill'))).toHaveLength(2)
    expect(steps.filter(({ shown }) => shown !== '')).toHaveLength(2)
    for (const [i, { line, shown }] of steps.entries()) {
      const at = installations[i % installations.length]
      if (line.startsWith('KEY=')) env.KEY = await run(`${line}; printf %s "$KEY"`, at)
      else {
        const output = await run(line, at)
        expect(output, line).not.toContain('"code":')
        expect(outdatedWords(shown, output), `${line}\n${output}`).toEqual([])
      }
      if (line.includes('node kill')) await expectService(url(7080), url(7090), env.KEY!)
    }
  })
}

/**
 * The last installation starts a cluster with accounts. The installations take turns running the
 * listings.
 */
export async function runListings(installations: readonly Installation[]): Promise<void> {
  const known = [...Object.keys(listings), ...notRun]
  expect(known).toEqual(expect.arrayContaining(await listingCommands()))
  const withAccounts = (text: string) => text.replace('signIn: demo', 'signIn: accounts')
  await withCluster(installations.at(-1)!, 'single.yaml', withAccounts, async ({ run }) => {
    for (const words of preparations) await run(`ringset ${words}`)
    const list = async ([command, [words = '', printed = '']]: [string, Listing], i: number) => {
      const at = installations[i % installations.length]
      expect(await run(`ringset ${command} ${words}`, at), command).toContain(printed)
    }
    await pMap(Object.entries(listings), list, { concurrency: 2 })
  })
}
