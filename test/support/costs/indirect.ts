import { setTimeout as pause } from 'node:timers/promises'
import { allocatedBytes, inspectorArguments } from '../../../src/verify/bench/counts/inspected.ts'
import { type OneNode, startOneNode } from '../one-node.ts'
import { wideFields } from './hostile-state.ts'
import { inspect, meterUsage } from './search.ts'

/*
 * The search for work that a request causes after its response, or for other users. It combines
 * each cause with each audience, and runs them under the default limits: see
 * docs/internals/testing.md.
 */

type Client = ReturnType<OneNode['test']['client']>

/** An attacker, who owns a group with the name of its uid. */
interface Attacker {
  readonly uid: string
  readonly client: Client
}

/** Texts that are expensive to normalise, to split into words, or to match. */
const hostileTexts = { phrases: '\ufdfa', characters: '界', marks: 'a\u0301\u0323', words: 'я ' }
const description = (unit: string, n: number): string =>
  `${n} ${unit.repeat(1_000 / Buffer.byteLength(unit))}`
const members = Array.from({ length: 90 }, (_, n) => `member-${n}`)

const send = ({ uid, client }: Attacker, body: Parameters<Client['send']>[1]) =>
  client.send({ group: uid }, body)

/** One step of an attack, which is repeated as fast as the limits allow. */
const causes: Record<string, (attacker: Attacker, n: number) => Promise<unknown>> = {
  'short texts': attacker => Promise.all(Array.from({ length: 20 }, () => send(attacker, 'a'))),
  'long texts': attacker => send(attacker, '\u0001'.repeat(60_000)),
  '990 values': attacker => send(attacker, { text: 'a', fields: wideFields(990) }),
  '90 members': ({ uid, client }, n) => client.group(uid)[n % 2 ? 'remove' : 'add'](members),
  descriptions: ({ uid, client }, n) =>
    client.group(uid).update({ description: description(hostileTexts.phrases, n) })
}

/** The readers of the attacker's group. Resolves with the open streams. */
const audiences: Record<string, (node: OneNode, by: Attacker) => Promise<{ close(): void }[]>> = {
  'no reader': async () => [],
  '32 own streams': (node, { uid }) =>
    Promise.all(
      Array.from({ length: 32 }, (_, n) => node.openStream(node.test.token(uid), `${n}`))
    ),
  'the stream of a bot': async (node, { uid, client }) => {
    const bot = await node.test.cluster.control.api.createBot({ uid })
    await client.group(uid).add([bot.uid])
    return [await node.openStream(bot.key!, 'main')]
  }
}

/** The reads that other users make after the attacker has stored its texts. */
const laterReads: Record<string, [route: string, request: object]> = {
  'a search for groups': ['find-groups', { text: 'nothing' }],
  'the list of groups': ['find-groups', {}]
}

/** The first seconds of an attack use up its burst. */
const warmUpMs = 2_500
const attackMs = 2_500

/** For an attack: in each second. For a later read: of one request. */
export type IndirectFindings = Record<string, { allocatedBytes: number; cpuMs: number }>

/** Counting the allocations takes CPU time, so `cpuMs` is exact only without `isCounting`. */
export async function searchIndirectCosts(program: string, isCounting: boolean) {
  const node = await startOneNode([...inspectorArguments, program])
  await using cluster = node.test
  using inspected = await inspect(cluster)
  const takeUsage = await meterUsage(inspected)
  const counter = isCounting ? allocatedBytes : undefined
  /** @param task resolves with the number by which the usage is divided. */
  const measure: Measure = async task => {
    await counter?.start(inspected)
    await takeUsage()
    const divisor = await task()
    const { cpuMs } = await takeUsage()
    const bytes = (await counter?.stop(inspected)) ?? 0
    return { allocatedBytes: Math.round(bytes / divisor), cpuMs: Math.round(cpuMs / divisor) }
  }
  return {
    attacks: await runAttacks(node, measure),
    reads: await runLaterReads(node, measure)
  }
}

type Measure = (task: () => Promise<number>) => Promise<IndirectFindings[string]>

async function runAttacks(node: OneNode, measure: Measure) {
  const findings: IndirectFindings = {}
  for (const [causeName, cause] of Object.entries(causes)) {
    for (const [audienceName, audience] of Object.entries(audiences)) {
      const name = `${causeName} for ${audienceName}`
      const uid = `mallory-${Object.keys(findings).length}`
      const attacker = { uid, client: node.test.client(uid, { class: 'desktop' }) }
      await attacker.client.connect()
      await attacker.client.group(uid).create({ joining: 'open' })
      const streams = await audience(node, attacker)
      let isOver = false
      const attack = (async () => {
        for (let n = 0; !isOver; n++) await cause(attacker, n)
      })()
      await Promise.race([pause(warmUpMs), attack])
      findings[name] = await measure(async () => {
        const startMs = performance.now()
        await Promise.race([pause(attackMs), attack])
        return (performance.now() - startMs) / 1_000
      })
      isOver = true
      await attack
      for (const stream of streams) stream.close()
      await attacker.client.close()
    }
  }
  return findings
}

async function runLaterReads(node: OneNode, measure: Measure) {
  const findings: IndirectFindings = {}
  const backend = node.test.logicClient()
  const groups = Array.from({ length: 200 }, (_, n) => backend.group(`hostile-${n}`))
  await Promise.all(groups.map(group => group.create({ members: ['mallory'], joining: 'open' })))
  for (const [textName, unit] of Object.entries(hostileTexts)) {
    await Promise.all(groups.map((group, n) => group.update({ description: description(unit, n) })))
    for (const [readName, [route, request]] of Object.entries(laterReads)) {
      const name = `${readName} after ${textName}`
      const read = async (): Promise<number> => {
        const { code } = await node.post('entry', node.test.token('ann'), route, request)
        if (code !== 'ok') throw new Error(`${name}: ${code}`)
        return 1
      }
      // The author has been charged for the first read of its texts.
      await read()
      // The node's periodic work can fall into any one read, and only adds to it.
      const usages = [await measure(read), await measure(read), await measure(read)]
      findings[name] = usages.reduce((a, b) => (b.allocatedBytes < a.allocatedBytes ? b : a))
    }
  }
  return findings
}
