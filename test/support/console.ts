import type { ClusterConfigInput } from '@ringset/control/config'
import { consoleSecret } from '@ringset/net'
import { freePorts, wholeClusterConfig } from '@ringset/operations/launch'
import type { Page } from '@ringset/tools/playwright.ts'
import { layoutConfig } from '../../src/verify/bench/bench-cluster.ts'
import { TestCluster } from './test-cluster.ts'

/** The replicas of cluster-configs/local.yaml, on free ports. `urls`: the consoles of a1 and a2. */
export async function startConsoleCluster(
  slotCount: number,
  timing: Pick<ClusterConfigInput, 'raft' | 'presence'> = {}
): Promise<{ test: TestCluster; urls: string[] }> {
  const [{ nodes }, ports] = await Promise.all([wholeClusterConfig(['s1', 's2']), freePorts(2)])
  for (const [i, httpPort] of ports.entries()) {
    nodes
      .find(({ id }) => id === `a${i + 1}`)!
      .roles.push({ role: 'entry', id: `e${i + 1}`, httpPort })
  }
  const cluster = { name: 'local', faultControl: true, slotCount }
  const test = await TestCluster.start({ cluster, entry: { signIn: 'demo' }, ...timing, nodes })
  return {
    test,
    urls: ports.map(
      port => `http://127.0.0.1:${port}/console/#secret=${consoleSecret(test.secret)}`
    )
  }
}

/** One process with all roles. */
export async function singleConsoleConfig() {
  const [config, [port]] = await Promise.all([layoutConfig({ layout: 'single' }), freePorts(1)])
  config.nodes[0]!.roles.push({ role: 'entry', id: 'e1', httpPort: port! })
  return { config, port: port! }
}

export async function startSingleConsole(
  entry: ClusterConfigInput['entry'],
  backup: ClusterConfigInput['backup'] = {}
) {
  const { config, port } = await singleConsoleConfig()
  return { test: await TestCluster.start({ ...config, entry, backup }), port }
}

export function press(page: Page, name: string): Promise<void> {
  return page.getByRole('button', { name, exact: true }).click()
}

/** Presses a button, and confirms its plan. */
export async function confirm(page: Page, name: string): Promise<void> {
  await press(page, name)
  await press(page, 'Confirm')
}

/** The node that the page shows as a set's leader. */
export async function shownLeader(page: Page, set: string): Promise<string> {
  const rows = page.getByRole('region', { name: `Set ${set}` }).getByRole('row')
  return (await rows.filter({ hasText: 'leader' }).getByRole('rowheader').textContent())!
}

/** The value of a metric, such as `Lost`. */
export function figure(page: Page, name: string) {
  return page.locator(`dt:text-is("${name}") + dd`)
}
