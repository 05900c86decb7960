import { execFile } from 'node:child_process'
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync
} from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { type DataFolder, dataFolder } from '@ringset/control/config'
import pRetry from 'p-retry'

/**
 * The image size. Images are sparse, so each uses only 7 MiB plus the data that its node writes.
 */
const sizeText = '4G'
/** How long a disk may stay busy, since a killed process can briefly keep its files open. */
const busyMs = 5_000
const pollMs = 20

const runTool = promisify(execFile)

/**
 * Gives each node its own ext4 file system in an image file. A node can lose its unsynced data, as
 * in a power loss. After SIGKILL alone, the kernel would still write it.
 */
export class NodeDisks {
  readonly #folder: DataFolder
  /** Why the nodes cannot have dedicated disks, or undefined if they can. */
  readonly unable: string | undefined

  private constructor(folder: DataFolder, unable?: string) {
    this.#folder = folder
    this.unable = unable
  }

  /** @param directory the data directory of a cluster that has not started yet. */
  static async create(directory: string, nodeIds: readonly string[]): Promise<NodeDisks> {
    const folder = dataFolder(directory)
    mkdirSync(imagesIn(folder))
    try {
      for (const id of nodeIds) {
        const image = join(imagesIn(folder), id)
        await runTool('mkfs.ext4', ['-q', '-m', '0', '-T', 'largefile4', image, sizeText])
        mkdirSync(folder.nodeFolder(id), { recursive: true, mode: 0o700 })
        await attach(folder, id)
      }
      return new NodeDisks(folder)
    } catch (error) {
      await detachDisks(directory)
      return new NodeDisks(folder, (error as Error).message.trim().replaceAll('\n', ': '))
    }
  }

  /**
   * Discards the unsynced data of a node that was just killed. Keeps its log, which is needed for
   * debugging.
   */
  async losePower(nodeId: string): Promise<void> {
    const place = this.#folder.nodeFolder(nodeId)
    const logFile = this.#folder.nodeLogFile(nodeId)
    const log = readFileSync(logFile)
    // Abort the file system, so that it writes nothing more, even when it is unmounted.
    await runTool('mount', ['-o', 'remount,abort', place])
    await detach(place)
    await replaceByCopy(join(imagesIn(this.#folder), nodeId))
    await attach(this.#folder, nodeId)
    writeFileSync(logFile, log)
  }
}

/** Unmounts the disks of a drill, if it has any. Its processes must have exited. */
export async function detachDisks(directory: string): Promise<void> {
  const folder = dataFolder(directory)
  const images = imagesIn(folder)
  for (const id of existsSync(images) ? readdirSync(images) : []) {
    await runTool('umount', ['--lazy', folder.nodeFolder(id)]).catch(() => {})
  }
}

function imagesIn({ root }: DataFolder): string {
  return join(root, 'disks')
}

/**
 * Replaces an image with a copy. A container or service that started during the drill has its own
 * copy of the mount. That keeps the aborted file system open, and a new mount of the same image
 * would share it.
 */
async function replaceByCopy(image: string): Promise<void> {
  const copy = `${image}.copy`
  await runTool('cp', ['--sparse=always', image, copy])
  renameSync(copy, image)
}

async function attach(folder: DataFolder, id: string): Promise<void> {
  const image = join(imagesIn(folder), id)
  await runTool('mount', ['-o', 'loop,noatime', image, folder.nodeFolder(id)])
}

async function detach(place: string): Promise<void> {
  const unmount = () => runTool('umount', [place])
  await pRetry(unmount, { retries: busyMs / pollMs, minTimeout: pollMs, factor: 1 })
}
