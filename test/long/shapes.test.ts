import { tmpdir } from 'node:os'
import { expect, it, onTestFinished } from 'vitest'
import { CommandLine } from '../support/command-line.ts'
import { programPath } from '../support/programs.ts'

interface Result {
  readonly parts: readonly { readonly name: string; readonly maxMs: number }[]
}

it('bench shapes shows the outage of a single store, and loses no message', async () => {
  const cli = new CommandLine(tmpdir(), tmpdir(), 120_000)
  onTestFinished(() => cli.close())
  const load = ['--seconds', '1', '--users', '20', '--rate', '50']
  const shapes = ['--shapes', 'queue,layers', '--nats', programPath('NATS')]
  const { results } = await cli.json<{ results: Result[] }>('bench', 'shapes', ...load, ...shapes)
  const exact = { failed: 0, acknowledgedButLost: 0, deliveredTwice: 0 }
  expect(results).toMatchObject([
    { name: 'queue', ...exact },
    { name: 'layers', ...exact }
  ])
  for (const { parts } of results) {
    expect(parts).toMatchObject([{ failed: 0 }, { failed: 0 }, { failed: 0 }])
    expect(parts.find(({ name }) => name === 'store killed')!.maxMs).toBeGreaterThan(900)
  }
})
