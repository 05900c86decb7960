import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Command } from 'commander'
import { expect, it, onTestFinished } from 'vitest'
import { createProgram } from '../../cmd/program.ts'
import { hangTimeoutMs } from '../support/hang-timeout.ts'
import { runOnMachines } from '../support/machines.ts'
import { programPath } from '../support/programs.ts'
import { readText } from '../tidy/files.ts'

const runSeconds = hangTimeoutMs(900_000) / 1_000
const timeout = (runSeconds + 20) * 1_000

/** Returns a reader of the files that the script has written. */
async function run(script: string, spares: string[] = []): Promise<(file: string) => string> {
  const folder = mkdtempSync(join(tmpdir(), 'ringset-promises-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  mkdirSync(join(folder, 'programs'))
  symlinkSync(programPath('SeaweedFS'), join(folder, 'programs', 'weed'))
  const { code, transcript } = await runOnMachines(folder, script, runSeconds, spares)
  expect(code, transcript).toBe(0)
  return file => readFileSync(join(folder, file), 'utf8')
}

it('`doctor` finds each broken guarantee, and its remedy works', { timeout }, async () => {
  await run(readText('test/support/machines/guarantees.sh'))
})

it('a third site gets data, and a set is added, without loss', { timeout }, async () => {
  const output = await run(readText('test/support/machines/later-steps.sh'), ['d'])
  const { sent, acked } = JSON.parse(output('traffic.txt').split('\n')[1]!)
  expect(sent).toBeGreaterThan(100)
  expect(acked).toBe(sent)
  expect(output('check.txt')).toMatch(/^pass: /m)
})

it('a server changes its layout of processes without loss', { timeout }, async () => {
  const output = await run(readText('test/support/machines/more-processes.sh'))
  expect(output('check.txt')).toMatch(/^pass: /m)
})

/** These commands create their own cluster or directory. */
const independent =
  /^(bench|chaos (sim|check|suite|soak|compare)|deploy (init|pki init|relay run)|node run)\b/
/** Replacements for examples that name another cluster, or that would take minutes. */
const replacements: Readonly<Record<string, string>> = {
  up: 'up --data deploy',
  'node logs': 'node logs m1',
  'node restart': 'node restart --dry-run',
  'set add': 'set add --dry-run',
  'chaos run': 'chaos run observe --attach --duration 2 --seed 1',
  'backup run': 'backup run',
  'backup list': 'backup list',
  'deploy files copy': 'deploy files copy former -c deploy/cluster.yaml',
  'deploy pull': 'deploy pull pulled --machine a.example.com',
  'config check': 'config check deploy/cluster.yaml',
  'deploy relay init': 'deploy relay init sydney'
}

/** The first example of each command. */
function examplesOf(command: Command, words: readonly string[]): string[] {
  const name = words.join(' ')
  if (independent.test(name)) return []
  if (command.commands.length > 0)
    return command.commands.flatMap(inner => examplesOf(inner, [...words, inner.name()]))
  let help = ''
  command.configureOutput({ writeOut: text => (help += text) }).outputHelp()
  const example = /\$ (?:npx )?ringset (.*)/.exec(help.replaceAll(/\\\n +/g, ''))?.[1]
  return [replacements[name] ?? example ?? name]
}

it('each command works on a deployment, or names the one that does', { timeout }, async () => {
  const examples = examplesOf(await createProgram(), [])
  expect(examples).not.toEqual([])
  const output = await run(`source /mnt/ringset/test/support/machines/helpers.sh
    mkdir -m 777 /mnt/files
    ringset deploy init --hosts a.example.com,b.example.com,c.example.com --sets 2 \\
      --public-url https://chat.example.com --certificate fullchain.pem --key privkey.pem --files-folder /mnt/files
    ringset deploy install
    healthy
    for uid in ann bob cleo; do ringset api update-profile uid=$uid name=$uid; done
    set +x
    while read -r words; do
      status=0
      echo "$ $words"
      timeout 8 sh -c "exec ringset $words" </dev/null >one.txt 2>&1 || status=$?
      tr -s ' \\n' ' ' <one.txt | tail -c 600
      echo "[exit $status]"
    done >outputs.txt <<'END'\n${examples.join('\n')}\nEND
    [[ ! -e .ringset ]]`)
  const outputs = output('outputs.txt').split(/^\$ /m).slice(1)
  expect(outputs).toHaveLength(examples.length)
  const misleading =
    /error (NOT_RUNNING|INTERNAL|SECRET_MISSING|REPOSITORY_FAILED|UNREACHABLE|UNAUTHENTICATED|SUPERVISED)|error .*(ringset up|\.ringset)/
  expect(outputs.filter(text => misleading.test(text))).toEqual([])
  const refused = outputs
    .filter(text => text.includes('error DEPLOYED'))
    .map(text => text.split(/\s/)[0])
  expect(new Set(refused)).toEqual(new Set(['up', 'down', 'node', 'chaos']))
})
