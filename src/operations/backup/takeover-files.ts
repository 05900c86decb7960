import { counted, RingsetError } from '@ringset/base'
import { pause } from '@ringset/base/async'
import type { ClusterControl, ControlCalls } from '@ringset/control/interface'
import { checkedFilesMax } from '@ringset/protocol'
import { readChunk } from '@ringset/raft/storage'
import { type NamedFile, NamedFiles, readFiles } from './backup-files.ts'
import { entryNodeOf, filesText } from './copy-files.ts'
import { allEnded, close, download, openCut, repeated, unanswered } from './cut.ts'
import type { StorePlan, TakeoverContext } from './takeover-store.ts'
import type { VerifiedBackup } from './verify-backup.ts'

/** The size of each uploaded piece. It must be below the control port's request size limit. */
const pieceBytes = 192 * 1024
/** How long to wait for deletions that the former owner started before it was fenced. */
const settleMs = 3_000

/** Plans the takeover of the file store. */
export async function planFiles(context: TakeoverContext): Promise<StorePlan> {
  const { control, status, backup } = context
  const node = entryNodeOf(status)?.id ?? status.nodes.find(({ pid }) => pid !== 0)!.id
  const { calls } = control.node(node)
  const { location, relation, owner } = await calls.getFileStore({})
  if (relation === 'unrelated') {
    const text = `the files in ${location} belong to the unrelated cluster ${owner}`
    throw new RingsetError('TAKEOVER_REFUSED', text)
  }
  const files = await filesOfCluster(control)
  if (location === '') return planWithoutStore(files, context)
  const { restorable, lost } = divide(await missingOf(calls, files), location, context)
  const steps: string[] = []
  const warnings: string[] = []
  if (relation === 'none') steps.push(`claim the file store ${location}, which has no owner`)
  if (relation === 'related') {
    steps.push(`take over the file store ${location} from cluster ${owner}`)
    warnings.push(`files referenced only by cluster ${owner} stay in the store`)
  }
  if (restorable.length > 0) steps.push(`restore ${counted(restorable.length, 'file')}`)
  if (lost.length > 0) warnings.push(`lost permanently: ${filesText(lost)}`)
  return {
    steps,
    warnings,
    take: async () => void (await calls.takeFileStore({})),
    refill: async () => {
      // Wait and check again, because the former owner may have deleted more files since the plan
      // was made.
      if (relation === 'related' && files.length > 0) await pause(settleMs)
      const now = divide(await missingOf(calls, files), location, context)
      if (now.restorable.length > 0) await putBack(calls, now.restorable, backup!)
      await missingOf(calls, now.lost, true)
    }
  }
}

function planWithoutStore(files: NamedFile[], { acceptsLoss }: TakeoverContext): StorePlan {
  const text = `the cluster has ${counted(files.length, 'file')}, but no entry points with a shared store`
  if (files.length > 0 && !acceptsLoss) {
    throw new RingsetError('TAKEOVER_REFUSED', `${text}: configure \`files\`, or add --accept-loss`)
  }
  return { steps: [], warnings: files.length > 0 ? [text] : [], take: async () => {} }
}

/**
 * Lists the files according to the cluster rather than the backup, so that a file deleted since the
 * backup does not reappear.
 */
export async function filesOfCluster(control: ClusterControl): Promise<NamedFile[]> {
  const files = new NamedFiles()
  const { snapshots } = await openCut(control)
  const { signal } = new AbortController()
  const reads = snapshots.map(async snapshot => {
    for await (const chunk of download(snapshot, undefined, signal, () => {})) {
      for (const [key, row] of readChunk(chunk)) files.addRow(key, row)
    }
  })
  await allEnded(reads).finally(() => close(snapshots))
  return [...files.values()]
}

export async function missingOf(
  calls: ControlCalls,
  all: readonly NamedFile[],
  acceptLoss = false
): Promise<NamedFile[]> {
  const missing: NamedFile[] = []
  for (let at = 0; at < all.length; at += checkedFilesMax) {
    const files = all.slice(at, at + checkedFilesMax)
    const check = () => calls.checkFiles({ files, acceptLoss })
    const { states } = await repeated(check, unanswered, undefined)
    missing.push(...files.filter((_, i) => states[i] === 'missing'))
  }
  return missing
}

/** Throws TAKEOVER_REFUSED for a loss that is neither accepted nor recorded in the backup. */
function divide(missing: NamedFile[], location: string, { backup, acceptsLoss }: TakeoverContext) {
  const isInBackup = ({ id, sizeBytes }: NamedFile) => backup?.fileSizes.get(id) === sizeBytes
  const lost = missing.filter(file => !isInBackup(file) && !file.isLost)
  const unexpected = lost.filter(({ id }) => backup?.fileSizes.get(id) !== 'withdrawn')
  if (unexpected.length === 0 || acceptsLoss)
    return { restorable: missing.filter(isInBackup), lost }
  const text = `${location} is missing ${filesText(unexpected)}: specify a backup that has them, or add --accept-loss`
  throw new RingsetError('TAKEOVER_REFUSED', text, { missing: unexpected.length })
}

async function putBack(
  calls: ControlCalls,
  files: readonly NamedFile[],
  { reader }: VerifiedBackup
): Promise<void> {
  const wanted = new Map(files.map(({ id, session }) => [id, { id, session, offset: 0 }]))
  await readFiles(reader, async (id, chunk) => {
    const file = wanted.get(id)
    if (file === undefined) return
    // An empty file has one empty piece.
    for (let at = 0; at === 0 || at < chunk.length; at += pieceBytes) {
      const data = chunk.subarray(at, at + pieceBytes)
      if (!(await calls.writeFile({ ...file, data })).more) return void wanted.delete(id)
      file.offset += data.length
    }
  })
}
