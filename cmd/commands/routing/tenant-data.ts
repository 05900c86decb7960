import { setTimeout as sleep } from 'node:timers/promises'
import { counted, exactDuration, shellWord } from '@ringset/base'
import type { ApiCalls, ApiResponse } from '@ringset/net/rpc'
import { type ClusterOptions, listPages, withApi, withCluster } from '@ringset/operations/cli'
import {
  bytesText,
  destructive,
  exitCodes,
  print,
  printJson,
  withProgress
} from '@ringset/operations/terminal'
import type { Command } from 'commander'

type Tenant = ApiResponse<'getTenant'>

const pollMs = 500

export async function* allTenants(api: ApiCalls): AsyncGenerator<Tenant> {
  for await (const page of listPages(request => api.listTenants(request))) yield* page.tenants
}

/**
 * @json tenant show, tenant erase: `{tenant, prefix, state, createdAtMs, quotaBytes, retention:
 * {maxAgeMs, maxCount}, retentionFromMs, storedBytes, erasedUsers, deletedGroups}`
 */
export function configureTenantData(command: Command): void {
  const sub = (name: string, description: string): Command => {
    const added = command.command(name).argument('<tenant>', 'name of the tenant')
    withCluster(added.description(description), `ringset tenant ${shellWord(name)} acme`)
    return added
  }
  sub('show', "show a tenant's state, limits and storage").action(
    async (tenant: string, options: ClusterOptions) =>
      show(await withApi(options, api => api.getTenant({ tenant })), options)
  )
  destructive(
    sub('erase', "end a tenant's access, and delete its keys, groups, users and files"),
    id =>
      `This deletes the tenant ${id} permanently, with all its users, groups, messages and files.`
  ).action(erase)
}

async function erase(tenant: string, options: ClusterOptions): Promise<void> {
  const last = await withApi(options, api =>
    withProgress('Ctrl-C stops watching; the erasure continues', async (line, signal) => {
      let found = await api.eraseTenant({ tenant })
      while (found.state !== 'erased' && !signal.aborted) {
        line.show(progressText(found))
        await sleep(pollMs)
        found = await api.getTenant({ tenant })
      }
      return found
    })
  )
  show(last, options)
  if (last.state !== 'erased') process.exitCode = exitCodes.refused
}

const progressText = ({ erasedUsers = 0, deletedGroups = 0 }: Tenant): string =>
  `${counted(deletedGroups, 'group')} deleted, ${counted(erasedUsers, 'user')} erased`

function show(found: Tenant, { json }: ClusterOptions): void {
  if (json) return void printJson(found)
  const { tenant, prefix, state, storedBytes, quotaBytes, retention, retentionFromMs } = found
  print(`tenant ${tenant} is ${state}; its names begin with ${prefix}`)
  if (found.erasedUsers !== undefined) return void print(progressText(found))
  const stored = storedBytes === undefined ? 'unknown while a set is down' : bytesText(storedBytes)
  print(`storage: ${stored}${quotaBytes > 0 ? `, of at most ${bytesText(quotaBytes)}` : ''}`)
  const limits = [
    retention?.maxAgeMs ? exactDuration(retention.maxAgeMs) : '',
    retention?.maxCount ? `${counted(retention.maxCount, 'message')} per conversation` : ''
  ].filter(Boolean)
  const from = retentionFromMs ? `, from ${new Date(retentionFromMs).toISOString()}` : ''
  if (limits.length > 0) print(`retention: ${limits.join(' and ')}${from}`)
}
