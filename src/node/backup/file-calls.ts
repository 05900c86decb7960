import { RingsetError, reasonOf } from '@ringset/base'
import { missingFileStore, type NodeConfig } from '@ringset/control/config'
import type { ControlCalls } from '@ringset/control/interface'
import { checkedFilesMax } from '@ringset/protocol'
import type { FileRecovery } from '@ringset/services/files'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'

type FileCalls = Pick<
  ControlCalls,
  'readFile' | 'checkFiles' | 'sampleFiles' | 'writeFile' | 'getFileStore' | 'takeFileStore'
>

/** Sample size per set. */
const sample = { files: 4, pages: 256 }

const hasEntry = ({ roles }: NodeConfig): boolean => roles.some(({ role }) => role === 'entry')

/** The control interface calls for the attachments. */
export function fileCalls(parts: NodeParts, routes: RouteHandler): FileCalls {
  const { config, node } = parts
  let opened: Promise<FileRecovery> | undefined
  const use = async <T>(work: (recovery: FileRecovery) => Promise<T>): Promise<T> => {
    if (!hasEntry(node) && config.nodes.some(hasEntry)) {
      throw new RingsetError(
        'UNSUPPORTED',
        'file access requires a running node with an entry point'
      )
    }
    opened ??= openRecovery(parts, routes)
    return await work(await opened).catch(throwWithCause)
  }
  return {
    readFile: ({ id, offset }) => use(recovery => recovery.read(id, offset)),
    writeFile: piece => use(async recovery => ({ more: await recovery.write(piece) })),
    checkFiles: ({ files, acceptLoss }) =>
      use(async recovery => {
        if (files.length > checkedFilesMax) throw new RingsetError('USAGE', 'too many files')
        const states = files.map(async file => {
          const state = await recovery.stateOf(file)
          if (state === 'missing' && acceptLoss) await recovery.files.catalog.markLost(file)
          return state
        })
        return { states: await Promise.all(states) }
      }),
    sampleFiles: async () => {
      const { firstFiles } = await import('../services/open-files.ts')
      const { sets = [] } = parts.keeper.view().table ?? {}
      const scans = sets.map(({ id }) => firstFiles(routes, id, sample.files, sample.pages))
      return { files: (await Promise.all(scans)).flatMap(files => files.slice(0, sample.files)) }
    },
    getFileStore: async () => {
      if (!config.nodes.some(hasEntry) || missingFileStore(config) !== undefined) {
        return { location: '', relation: 'none', owner: '' }
      }
      return await use(async ({ files }) => {
        const store = files.requireStore()
        return { location: store.raw.location, ...(await store.ownership()) }
      })
    },
    takeFileStore: async () => {
      await use(({ files }) => files.requireStore().take())
      return {}
    }
  }
}

/**
 * Loads the modules lazily, because a node without an entry point does not need them at startup.
 */
async function openRecovery(parts: NodeParts, routes: RouteHandler): Promise<FileRecovery> {
  const { openFiles } = await import('../services/open-files.ts')
  const { FileRecovery } = await import('@ringset/services/files')
  return new FileRecovery(openFiles(parts, routes))
}

/** Rethrows a store error with its cause, which is hidden from users but useful to operators. */
function throwWithCause(error: RingsetError): never {
  if (error.code !== 'FILE_STORE_FAILED' || error.cause === undefined) throw error
  throw new RingsetError(error.code, `the file store failed: ${reasonOf(error.cause)}`)
}
