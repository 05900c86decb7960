import { existsSync, mkdirSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { RingsetError } from '@ringset/base'
import { dataFolder } from '@ringset/control/config'
import { tryLock } from '#launch/launch-lock.ts'

/** A CLI device. Its state is in one file, which is locked until the device is disposed of. */
export interface Device extends Disposable {
  readonly storeFile: string
}

const maxDevices = 1000

/**
 * Chooses the folder for client state, so that a command run with `sudo` does not leave root-owned
 * files in another user's directory.
 */
function ownClientsFolder(dataDirectory: string): string {
  const { clientsFolder, root } = dataFolder(dataDirectory)
  const existing = [clientsFolder, root].find(existsSync)
  const isForeign =
    process.getuid?.() === 0 && existing !== undefined && statSync(existing).uid !== 0
  return isForeign ? `${clientsFolder}-root` : clientsFolder
}

/**
 * Claims the user's first free device for a command. Concurrent terminals therefore use different
 * devices and do not replace each other's connections, while consecutive runs reuse the same
 * device.
 */
export function claimDevice(dataDirectory: string, uid: string, verb: string): Device {
  const name = encodeURIComponent(uid)
  const folder = join(ownClientsFolder(dataDirectory), `${verb}-${name}`)
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  for (let number = 1; number <= maxDevices; number++) {
    const lock = join(folder, `${number}.lock`)
    // Try twice, because the first attempt may only remove a dead process's lock.
    if (!tryLock(lock) && !tryLock(lock)) continue
    return {
      storeFile: join(folder, `${number}.json`),
      [Symbol.dispose]: () => rmSync(lock, { force: true })
    }
  }
  throw new RingsetError(
    'OVERLOADED',
    `${maxDevices} instances of "ringset ${verb}" are already running for ${uid}`
  )
}
