import { packet } from '@ringset/protocol/packets'
import { onTestFinished } from 'vitest'
import {
  type NetworkTestOptions,
  type NetworkUnderTest,
  startNetwork
} from './peer-network-harness.ts'

/** Starts a process that is stopped when the test ends. */
export async function start(options: NetworkTestOptions): Promise<NetworkUnderTest> {
  const under = await startNetwork(options)
  onTestFinished(() => under.network.close())
  return under
}

/** Two processes, `a` with endpoint `x` and `b` with `y`; `a` knows where `y` is. */
export async function pair(
  forA: Partial<NetworkTestOptions> = {},
  forB: Partial<NetworkTestOptions> = {}
): Promise<[NetworkUnderTest, NetworkUnderTest]> {
  const a = await start({ nodeId: 'a', endpoints: ['x'], ...forA })
  const b = await start({ nodeId: 'b', endpoints: ['y'], ...forB })
  a.network.learn('y', b.address)
  return [a, b]
}

export const numbered = (sequence: number) =>
  packet('LOOKUP', { uids: ['a'] }, { bootId: 5, sequence })
export const portOf = (under: NetworkUnderTest) => Number(under.address.split(':')[1])
export const upTo = (count: number) => Array.from({ length: count }, (_, i) => i)
