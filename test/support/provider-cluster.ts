import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ClusterConfigInput } from '@ringset/control/config'
import type { Page } from '@ringset/tools/playwright.ts'
import { TestProvider } from './oidc-provider.ts'
import { TestCluster } from './test-cluster.ts'

export interface ProviderCluster {
  readonly test: TestCluster
  readonly provider: TestProvider
  /** The chat page of the first entry point. */
  readonly url: string
  close(): Promise<void>
}

/**
 * A cluster whose users sign in with OpenID Connect.
 * @param config has an entry point, such as `await withEntryPoint(['s1', 's2'])`.
 * @param users the claims by subject, such as `{ ann: { name: 'Ann Lee' } }`.
 */
export async function startProviderCluster(
  config: ClusterConfigInput,
  users: TestProvider['users'],
  spawning?: Parameters<typeof TestCluster.startIn>[2]
): Promise<ProviderCluster> {
  const first = config.nodes.flatMap(({ roles }) => roles).find(role => role.role === 'entry')!
  const url = `http://127.0.0.1:${first.httpPort}`
  const directory = mkdtempSync(join(tmpdir(), 'ringset-provider-'))
  const provider = await TestProvider.start(url, users)
  const oidc = { ...provider.settings(directory), ...config.entry?.oidc }
  const entry = { ...config.entry, signIn: 'oidc', publicUrl: url, oidc } as const
  const test = await TestCluster.startIn(directory, { ...config, entry }, spawning).catch(
    async error => {
      await provider.close()
      throw error
    }
  )
  return { test, provider, url, close: () => test.close().finally(() => provider.close()) }
}

/**
 * Opens `url`, signs in at the `TestProvider`, and waits for the conversations. The browser context
 * must be new: the provider remembers its user.
 */
export async function signInWithProvider(page: Page, url: string, subject: string): Promise<void> {
  await page.goto(url)
  // The first form is shown before the page knows the method, and its button is disabled.
  await page.getByRole('button', { name: /^Sign in/, disabled: false }).click()
  await page.getByRole('link', { name: subject, exact: true }).click()
  await page.locator('.messenger').waitFor()
}
