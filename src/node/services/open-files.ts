import { RingsetError } from '@ringset/base'
import { pagesAfter } from '@ringset/base/async'
import { entriesOf } from '@ringset/control/config'
import { parseSession } from '@ringset/protocol'
import { decodeValue, fileRecords, keyIn } from '@ringset/protocol/records'
import { featureLevels, hasLevel } from '@ringset/routing-table'
import type { ApiFiles } from '@ringset/services/api'
import { type FileRef, Files } from '@ringset/services/files'
import type { ServiceContext } from '@ringset/services/foundation'
import { reportTakeover } from '../backup/report-takeover.ts'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'

/**
 * Only nodes with an entry point or an API server load this module.
 * @param asUser omitted by callers that accept no uploads.
 */
export function openFiles(
  parts: NodeParts,
  routes: RouteHandler,
  asUser?: ServiceContext['asUser']
): Files {
  return new Files({
    ...parts,
    tokenKeys: parts.secrets.tokenKeys,
    records: routes.records,
    mustAcceptUploads: () => parts.promises.store.mustAcceptUploads(),
    confirmUpload: path => parts.promises.store.confirm(path),
    checkUpload: (uid, session) => asUser!(uid).checkUpload(session),
    entryHost: entryHostOf(parts),
    someFiles: () => someFiles(parts, routes),
    table: () => parts.keeper.view().table,
    onTakenOver: knownEpoch => reportTakeover(parts, knownEpoch),
    call: (key, kind, payload) => routes.call(key, kind, payload) as Promise<never>
  })
}

function entryHostOf({ config, node }: NodeParts): string | undefined {
  const neighbours = config.nodes.filter(({ host }) => host === node.host)
  return neighbours.find(({ roles }) => roles.some(({ role }) => role === 'entry'))?.host
}

/** File access for the server API, whose callers do not know an entry point's address. */
export function apiFiles(
  parts: NodeParts,
  routes: RouteHandler,
  { asBackend, asUser, records, table }: ServiceContext
): ApiFiles {
  const { config, node } = parts
  const files = openFiles(parts, routes)
  const absolute = (url: string): string => {
    const [entry] = [node, ...config.nodes].flatMap(one => entriesOf(config, one))
    const base = (config.entry.publicUrl ?? entry?.url ?? '').replace(/\/+$/, '')
    return url.startsWith('/') ? base + url : url
  }
  const isImportTarget = async (session: string): Promise<boolean> => {
    if (!hasLevel(table().table, featureLevels.importTargets)) return true
    const targets = records.collection(fileRecords.importTarget)
    return (await targets.get(parseSession(session).routingKey, session)) !== undefined
  }
  return {
    async address(reader, session, id) {
      const { url, expiresInMs } = await files.address(reader, { session, id }, false)
      return { url: absolute(url), expiresInMs }
    },
    async beginUpload(uid, file, caller) {
      const bot = caller.bot ? asUser(uid) : undefined
      const keyHash = caller.key?.hash
      // An import also writes to archived groups, and in the name of former members.
      const isImport = caller.hasScope('import') && (await isImportTarget(file.session))
      if (bot) await bot.checkUpload(file.session)
      else if (!isImport) await asBackend().checkSender(uid, file.session)
      const id = await files.reserveForAnyone(uid, file, bot && (shown => bot.examine(shown)))
      const query = new URLSearchParams({
        session: file.session,
        uid,
        ...(keyHash && { key: keyHash }),
        signature: files.uploadSignatures(id, keyHash)[0]!
      })
      return { id, url: absolute(`/v1/files/${id}/content?${query}`) }
    }
  }
}

/** The first attachments that a scan finds. See `OwnerOptions`. */
async function someFiles({ keeper }: NodeParts, routes: RouteHandler): Promise<string[]> {
  const { table } = keeper.view()
  if (table === undefined) throw new RingsetError('NO_TABLE')
  for (const { id: setId } of table.sets) {
    const files = await firstFiles(routes, setId, 1, Infinity)
    if (files.length > 0) return files.map(({ id }) => id)
  }
  return []
}

/** Scans a set until it has found `count` attachments, or has read `pagesMax` pages. */
export async function firstFiles(
  routes: RouteHandler,
  setId: string,
  count: number,
  pagesMax: number
): Promise<FileRef[]> {
  const key = keyIn(fileRecords.file)
  const files: FileRef[] = []
  const read = (after: string) => routes.callSet(setId, 'RECORDS_SCAN', { key, after })
  let pages = 0
  for await (const { records } of pagesAfter(read, '')) {
    for (const record of records) {
      const file = decodeValue(fileRecords.file, record.value)
      if (file?.state !== 'attached' || file.isLost) continue
      files.push({ id: record.key.slice(key.length), session: file.session })
    }
    if (files.length >= count || ++pages >= pagesMax) break
  }
  return files
}
