import { randomBytes } from 'node:crypto'
import { RingsetError, reasonOf } from '@ringset/base'
import type { Finding } from '@ringset/control/health'
import type { ClusterControl, ClusterSample } from '@ringset/control/interface'
import { p2pSession } from '@ringset/protocol'
import { createClient } from '@ringset/sdk/client'
import { type Attachment, Files } from '@ringset/sdk/internal/client'
import { fail, ok, orOk, warn } from './finding.ts'

const check = 'files'
/**
 * The user who uploads the test file. The file is never attached to a message, so the cluster
 * stores nothing about this user.
 */
const uid = 'ringset-doctor'
const session = p2pSession(uid, uid)
/** The size of the test file. It exceeds nginx's default body size limit. */
const probeBytes = 2 * 1024 * 1024
const timeoutMs = 15_000
const storeRemedy =
  'check the `files` section on its machine; `ringset restore BACKUP --stores-only` restores lost files'
const sizeRemedy = 'let the proxy pass large requests to /v1/files: see docs/operate/files.md'
const uploadRemedies: Partial<Record<RingsetError['code'], string>> = {
  HOOK_FAILED:
    'repair the hook, which checks file names; `hook_failed` in the log gives the reason',
  FILE_STORE_FAILED: 'check the `files` section; `entry_failed` in the log gives the reason',
  FILE_STORE_NOT_OWNED: 'mount or configure the right store, or see `ringset restore --stores-only`'
}

/**
 * Uploads a file through the public address, copies it, downloads the copy as a device would, and
 * deletes both.
 * Without a public address, it is downloaded through each entry point.
 */
export async function fileChecks(
  control: ClusterControl,
  { nodes }: ClusterSample
): Promise<Finding[]> {
  const urls = nodes.flatMap(
    ({ status }) => status?.entries.map(({ url }) => status.publicUrl || url) ?? []
  )
  if (urls.length === 0) return []
  const token = async () => (await control.api.issueToken({ uid, ttlSeconds: 300 })).token
  const clients = [...new Set(urls)].map(entry => createClient({ uid, token, entry }))
  const places = clients.map(client => ({ url: client.entry!, files: new Files(client) }))
  const { url, files } = places[0]!
  const stored: Attachment[] = []
  try {
    const { maxBytes, types } = await files.limits()
    // Content that looks like a picture passes the file type check, whatever types are allowed.
    const content = randomBytes(Math.min(probeBytes, maxBytes)).fill('GIF89a', 0, 6)
    const type = types[0]?.replace('*', 'x-probe')
    stored.push(await files.upload(session, new Blob([content]), { type, timeoutMs }))
    stored.push(...(await files.copy(session, stored, session)))
    const file = stored[1]!
    for (const place of places) {
      const problem = await downloadProblem(place, file, content)
      if (problem !== undefined) return [problem]
    }
    for (const one of stored.splice(0)) {
      const failure = await files.discard(session, one).then(() => undefined, reasonOf)
      if (failure === undefined) continue
      const remedy =
        'allow the key to delete objects; until then, erased attachments stay in the store'
      return [fail(check, `a file cannot be deleted: ${failure}`, remedy)]
    }
    return [ok(check, `uploaded and downloaded a file through ${url}`)]
  } catch (error) {
    if (!(error instanceof RingsetError)) throw error
    return uploadFindings(url, error)
  } finally {
    for (const file of stored) await files.discard(session, file).catch(() => {})
    await Promise.all(clients.map(client => client.close()))
  }
}

/** Reads the beginning of some attachments through each entry point's node. */
export async function storedFileChecks(
  control: ClusterControl,
  { nodes }: ClusterSample
): Promise<Finding[]> {
  const ids = nodes.filter(({ status }) => status?.entries.length).map(({ id }) => id)
  if (ids.length === 0) return []
  const { files = [] } = await control
    .node(ids[0]!)
    .calls.sampleFiles({})
    .catch(() => ({ files: undefined }))
  if (files.length === 0) return []
  const read = async (node: string): Promise<Finding[]> => {
    const { calls } = control.node(node)
    let unreadable = 0
    for (const file of files) {
      const { found } = await calls.readFile({ id: file.id, offset: 0 })
      const [state] = (await calls.checkFiles({ files: [file], acceptLoss: false })).states
      if (state === 'missing' || (!found && state !== 'deleted')) unreadable++
    }
    if (unreadable === 0) return []
    const text = `the store on node ${node} is missing ${unreadable} of ${files.length} sampled files`
    return [fail('stored-files', text, storeRemedy)]
  }
  const reads = ids.map(node =>
    read(node).catch(error => [
      fail('stored-files', `node ${node} cannot read files: ${reasonOf(error)}`, storeRemedy)
    ])
  )
  return orOk((await Promise.all(reads)).flat(), 'stored-files', `${files.length} were read back`)
}

async function downloadProblem(
  { url, files }: { readonly url: string; readonly files: Files },
  file: Attachment,
  content: Buffer
): Promise<Finding | undefined> {
  const address = new URL((await files.address(session, file)).url)
  const isDirect = address.origin !== new URL(url).origin
  const remedy = isDirect
    ? 'set files.s3.publicUrl to the address at which devices reach the bucket; a proxy must keep its host and path'
    : 'all entry points need the same files.folder, or files.s3'
  if (url.startsWith('https:') && address.protocol === 'http:') {
    return fail(
      check,
      `browsers block content from ${address.origin} on a page served from ${url}`,
      remedy
    )
  }
  try {
    const response = await files.download(session, file, { signal: AbortSignal.timeout(timeoutMs) })
    if (content.equals(Buffer.from(await response.arrayBuffer()))) return undefined
    return fail(check, `${address.origin} returned content that differs from the upload`, remedy)
  } catch (error) {
    const status = error instanceof RingsetError ? error.facts.status : undefined
    const reason = status === undefined ? reasonOf(error) : `status ${status}`
    return fail(check, `an upload cannot be downloaded from ${address.origin}: ${reason}`, remedy)
  }
}

function uploadFindings(url: string, { code, message, facts }: RingsetError): Finding[] {
  // There is nothing to report if the operator has disabled uploads.
  if (code === 'FILE_UPLOADS_OFF') return []
  // The `mode` check already reports this case.
  if (code === 'NOT_IN_PRODUCTION') return []
  if (code === 'FILE_STORE_MISSING') return [warn(check, message, 'see docs/operate/files.md')]
  const text = `an upload through ${url} failed: ${message}`
  const cause = uploadRemedies[code] ?? (facts.status === 413 ? sizeRemedy : undefined)
  if (cause !== undefined) return [fail(check, text, cause)]
  const remedy =
    'check the address and its proxy; for a private authority, set NODE_EXTRA_CA_CERTS=FILE'
  return [warn(check, text, remedy)]
}
