import { createHash, randomBytes } from 'node:crypto'
import { link, open, readdir, realpath, symlink, unlink } from 'node:fs/promises'
import { connect, createServer, type Server } from 'node:net'
import { hostname } from 'node:os'
import { basename, dirname, join, resolve } from 'node:path'
import { RingsetError } from '@ringset/base'

/** How long to wait for the lock holder to respond. */
const answerMs = 1_000
/** The maximum name length that keeps a socket path, with folder and number, within the limit. */
const nameBytesMax = 68

/**
 * Locks a file until the process exits or `release` is called.
 *
 * The lock is a Unix socket beside the file, `FILE.lock-N`, on which the holder listens. The system
 * closes it when the process exits, even after SIGKILL. A connection attempt shows, from every
 * container on the machine, whether the holder is alive; neither process ids nor timeouts are
 * needed. The highest N is valid. Instead of removing a closed socket, the next process creates N +
 * 1, so that only one process can take over: `link` fails when the name exists.
 */
export class FileLock {
  readonly #server: Server

  private constructor(server: Server) {
    this.#server = server
  }

  /**
   * Rejects with DATA_LOCKED and the name of the holder, or with a system error if the file system
   * does not support sockets. The folder must exist.
   */
  static async acquire(file: string): Promise<FileLock> {
    const path = resolve(file)
    const folder = await shortPathTo(dirname(path))
    const holder = JSON.stringify({ pid: process.pid, host: hostname() })
    const server = createServer(socket =>
      socket.on('error', () => {}).end(holder, () => socket.destroy())
    )
    const own = join(folder.path, `.lock.${randomBytes(9).toString('base64url')}`)
    try {
      await new Promise<void>((listening, fail) => {
        // Set `exclusive`, or a `node:cluster` worker would let its primary process open the
        // socket.
        server.once('error', fail).listen({ path: own, exclusive: true }, listening)
      })
      server.unref()
      await take(path, folder.path, own)
      return new FileLock(server)
    } catch (error) {
      server.close()
      throw error
    } finally {
      await unlink(own).catch(() => {})
      await folder.close()
    }
  }

  release(): Promise<void> {
    return new Promise(done => this.#server.close(() => done()))
  }
}

/** Gives the socket `own` the next free number. */
async function take(path: string, folder: string, own: string): Promise<void> {
  const socketOf = (number: number) => join(folder, `${prefixOf(path)}${number}`)
  for (;;) {
    const last = Math.max(0, ...(await numbers(path)))
    const holder = last > 0 ? await holderOf(socketOf(last)) : undefined
    if (holder !== undefined) throw lockedError(path, holder)
    const next = socketOf(last + 1)
    try {
      await link(own, next)
    } catch (error) {
      if (codeOf(error) === 'EEXIST') continue
      throw error
    }
    const found = await numbers(path)
    if (Math.max(...found) === last + 1) {
      const old = found.filter(number => number <= last)
      await Promise.all(old.map(number => unlink(socketOf(number)).catch(() => {})))
      return
    }
    // The name was free only because other processes have taken over since `last` was read, and
    // have removed it.
    await unlink(next)
  }
}

/** The name of a file's sockets, without their number. A long file name is replaced by its hash. */
function prefixOf(path: string): string {
  const name = basename(path)
  if (Buffer.byteLength(name) <= nameBytesMax) return `${name}.lock-`
  return `${createHash('sha256').update(name).digest('hex').slice(0, 24)}.lock-`
}

async function numbers(path: string): Promise<number[]> {
  const start = prefixOf(path)
  const names = (await readdir(dirname(path))).filter(name => name.startsWith(start))
  return names.map(name => Number(name.slice(start.length))).filter(Number.isSafeInteger)
}

/** Returns the lock holder's identity, '' if it does not respond, or undefined if there is none. */
function holderOf(socketPath: string): Promise<string | undefined> {
  return new Promise(tell => {
    let text = ''
    const socket = connect(socketPath)
    socket.setEncoding('utf8').setTimeout(answerMs, () => socket.destroy())
    socket.on('data', chunk => {
      text += chunk
    })
    socket.on('error', error => {
      const code = codeOf(error)
      if (code === 'ECONNREFUSED' || code === 'ENOENT') tell(undefined)
    })
    socket.on('close', () => tell(text))
  })
}

function lockedError(path: string, holder: string): RingsetError {
  const [, pid, host] = /^\{"pid":(\d+),"host":"([^"]*)"\}$/.exec(holder) ?? []
  const own = Number(pid) === process.pid && host === hostname()
  const other = pid === undefined ? 'an unresponsive process' : `process ${pid} on ${host}`
  const text = `${path} is in use by ${own ? 'another client in this process' : other}`
  return new RingsetError('DATA_LOCKED', text, { path, pid: pid && Number(pid), host })
}

/**
 * Returns a short path to a folder, because the path of a socket is limited to about 100 bytes. On
 * Linux, a folder handle provides one. Elsewhere, it is a symbolic link.
 */
async function shortPathTo(folder: string): Promise<{ path: string; close(): Promise<void> }> {
  if (process.platform === 'linux') {
    const handle = await open(folder, 'r')
    return { path: `/proc/self/fd/${handle.fd}`, close: () => handle.close() }
  }
  // The temporary folder of a macOS user has a long path itself.
  const path = `/tmp/ringset-${randomBytes(9).toString('base64url')}`
  await symlink(await realpath(folder), path)
  return { path, close: () => unlink(path) }
}

function codeOf(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException).code
}
