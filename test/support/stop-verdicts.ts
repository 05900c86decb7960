/* Compares the verdict of `ringset node drain` with what users can do after the stop. */

import { join } from 'node:path'
import { ArbiterCalls } from '@ringset/control/interface'
import { onFreePorts } from '@ringset/operations/launch'
import { expect, onTestFinished } from 'vitest'
import { root } from '../tidy/files.ts'
import { CommandLine } from './command-line.ts'
import { eventually } from './eventually.ts'
import { TestCluster } from './test-cluster.ts'

/** Something that users do. */
interface Ability {
  /** What the verdict says if the stop takes this ability away. */
  readonly loss: string
  /** Rejects if users cannot do it now. */
  use(): Promise<unknown>
}

const attemptMs = 3_000

export class ShippedCluster {
  readonly ringset: CommandLine
  readonly #test: TestCluster
  readonly #abilities: Ability[] = []

  private constructor(test: TestCluster) {
    this.#test = test
    this.ringset = new CommandLine(test.directory, test.directory)
  }

  /** Starts a file of cluster-configs/ on free ports, until the end of the test. */
  static async start(file: string): Promise<ShippedCluster> {
    const test = await TestCluster.start(await onFreePorts(join(root, 'cluster-configs', file)))
    const shipped = new ShippedCluster(test)
    onTestFinished(() => {
      shipped.ringset.close()
      return test.close()
    })
    await shipped.#prepareAbilities()
    return shipped
  }

  /** One node for each combination of roles. */
  get nodes(): string[] {
    const { nodes } = this.#test.cluster.config
    const byRoles = new Map(nodes.map(({ id, roles }) => [`${roles.map(({ role }) => role)}`, id]))
    return [...byRoles.values()]
  }

  /**
   * Drains a node, stops it whatever the verdict, and starts it again. Users must lose exactly what
   * `node drain` and `node stop` have announced. Returns the output of `node drain`.
   */
  async compareVerdict(id: string): Promise<string> {
    const { cluster } = this.#test
    for (const { loss, use } of this.#abilities) await eventually(`not: ${loss}`, 30_000, use)
    const { code, stdout, stderr } = await this.ringset.run('node', 'drain', id)
    const verdict = (stdout + stderr).replaceAll(/\s+/g, ' ')
    const lost = this.#abilities.filter(({ loss }) => verdict.includes(loss))
    const isSafe = lost.length === 0
    expect([code === 0, /safe/.test(verdict), /obstacle/.test(verdict)], verdict).toEqual([
      isSafe,
      isSafe,
      !isSafe
    ])
    const { interruptions } = await this.ringset.json<{ interruptions: string[] }>(
      'node',
      'stop',
      id
    )
    for (const ability of this.#abilities) {
      const { loss, use } = ability
      if (lost.includes(ability)) await expect(use(), `${id}: ${loss}`).rejects.toThrow()
      else await eventually(`the verdict on ${id} does not say: ${loss}`, 30_000, use)
      expect(interruptions.join().includes(loss), `${id}: ${loss}`).toBe(lost.includes(ability))
    }
    await cluster.startNode(id)
    await eventually(`${id} is undrained`, 30_000, () => this.ringset.json('node', 'undrain', id))
    await eventually(`${id} is back`, 30_000, () => this.#isBack(id))
    return verdict
  }

  async #isBack(id: string): Promise<boolean> {
    const { arbiter, sets } = await this.#test.status()
    const table = await this.#test.newestTable()
    const replicas = [arbiter, ...sets.map(({ router }) => router)].flatMap(view => view.replicas)
    const processes = table.sets.flatMap(({ transfers, logics }) => [...transfers, ...logics])
    return (
      replicas.every(({ node, isolated, isBehind }) => node !== id || !(isolated || isBehind)) &&
      processes.every(({ nodeId, state }) => nodeId !== id || state === 'up')
    )
  }

  async #prepareAbilities(): Promise<void> {
    const test = this.#test
    const { config, control } = test.cluster
    const create = ['app', 'key', 'create', 'test', '--scope', 'messages:write']
    const key = (await this.ringset.run(...create)).stdout.trim()
    const post = (kind: 'entry' | 'api', path: string, body: object) => () =>
      Promise.any(
        config.nodes.flatMap(({ host, roles }) =>
          roles.flatMap(role =>
            role.role === kind ? postJson(`http://${host}:${role.httpPort}${path}`, key, body) : []
          )
        )
      )
    const arbiters = new ArbiterCalls(control, attemptMs)
    const message = { from: 'shop', to: 'ann', text: 'hello' }
    this.#abilities.push(
      { loss: 'no entry point', use: post('entry', '/v1/login', { user: 'ann' }) },
      { loss: 'no API server', use: post('api', '/v1/send-message', message) },
      {
        loss: 'the arbiters: ',
        use: () => arbiters.ask(({ calls }) => calls.undrainZone({ zone: 'none' })).then(() => true)
      }
    )
    for (const { id } of config.sets) {
      const [uid = '', to = ''] = await test.usersOf(id, 2)
      for (const isWeb of [false, true]) {
        this.#abilities.push({ loss: `set ${id}: `, use: () => this.#send(uid, to, id, isWeb) })
      }
    }
  }

  async #send(uid: string, to: string, set: string, isWeb: boolean): Promise<unknown> {
    await using client = this.#test.client(uid, { addresses: this.#test.gateways(set, isWeb) })
    using _timeout = setTimeout(() => void client.close(), attemptMs)
    await client.connect()
    return await client.send({ to }, 'hello')
  }
}

async function postJson(url: string, key: string, body: object): Promise<unknown> {
  const response = await fetch(url, {
    method: 'POST',
    headers: { 'content-type': 'application/json', authorization: `Bearer ${key}` },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(attemptMs)
  })
  const text = await response.text()
  if (!response.ok) throw new Error(`${url}: ${text}`)
  return text
}
