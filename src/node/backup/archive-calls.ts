import { RingsetError, reasonOf } from '@ringset/base'
import { archiveOf } from '@ringset/control/config'
import type { CallName, ControlCalls } from '@ringset/control/interface'
import type { RouteHandler } from '../control/route-handler.ts'
import type { NodeParts } from '../node-parts.ts'
import type { ArchiveHandler } from './archive-handler.ts'

type ArchiveCalls = Pick<ControlCalls, Extract<CallName, `${string}Archive${string}`>>

/** The control interface calls for the archive. The first call loads the driver. */
export function archiveCalls(parts: NodeParts, routes: RouteHandler): ArchiveCalls {
  let handler: ArchiveHandler | undefined
  const use = async <T>(work: (handler: ArchiveHandler) => Promise<T>): Promise<T> => {
    const sink = archiveOf(parts.config)
    if (sink === undefined) throw new RingsetError('ARCHIVE_NOT_CONFIGURED')
    const { ArchiveHandler: Handler } = await import('./archive-handler.ts')
    handler ??= new Handler(sink, parts, routes)
    return work(handler).catch(error => {
      if (error instanceof RingsetError) throw error
      throw new RingsetError(
        'ARCHIVE_UNAVAILABLE',
        `the archive request failed: ${reasonOf(error)}`
      )
    })
  }
  return {
    getArchive: request => use(archive => archive.get(request)),
    readArchive: request => use(archive => archive.read(request)),
    fillArchive: request => use(archive => archive.fill(request)),
    takeArchive: request => use(archive => archive.take(request)),
    acceptArchiveLoss: request => use(archive => archive.acceptLoss(request))
  }
}
