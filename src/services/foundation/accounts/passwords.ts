import { randomBytes, scrypt, timingSafeEqual } from 'node:crypto'
import { RingsetError } from '@ringset/base'
import { userNameOf } from '@ringset/protocol'
import { PrefixScheduler, type QueuePath } from '../sign-in/guesses/prefix-queue.ts'

/** One of the settings that OWASP recommends for scrypt. It needs 32 MiB. */
const cost = { logN: 15, r: 8, p: 3 }
const keyBytes = 32

type Cost = typeof cost

/**
 * Hashes passwords with scrypt, one at a time: it runs in the thread pool that the routers of this
 * process need for disk I/O. All methods reject with OVERLOADED.
 */
export class Passwords {
  readonly #scheduler = new PrefixScheduler(1)

  /**
   * Hashes a password. The result includes the salt and the cost, so a later version can raise the
   * cost.
   */
  async hash(path: QueuePath, password: string): Promise<string> {
    const salt = randomBytes(16).toString('base64url')
    const key = await this.#derive(path, password, salt, cost)
    return ['scrypt', cost.logN, cost.r, cost.p, salt, key.toString('base64url')].join('$')
  }

  /**
   * Takes the same time even if there is no hash, so that it does not reveal which accounts exist.
   */
  async matches(path: QueuePath, password: string, hash: string | undefined): Promise<boolean> {
    if (hash === undefined) return await this.hash(path, password).then(() => false)
    const [, logN, r, p, salt, key] = hash.split('$')
    const derived = await this.#derive(path, password, salt!, { logN: +logN!, r: +r!, p: +p! })
    return timingSafeEqual(derived, Buffer.from(key!, 'base64url'))
  }

  async #derive(
    path: QueuePath,
    password: string,
    salt: string,
    { logN, r, p }: Cost
  ): Promise<Buffer> {
    const options = { N: 2 ** logN, r, p, maxmem: 256 * r * 2 ** logN }
    const derive = (): Promise<Buffer> =>
      new Promise((resolve, reject) => {
        // Normalize the password, because keyboards can encode the same text in different ways.
        scrypt(password.normalize('NFKC'), salt, keyBytes, options, (error, key) =>
          error ? reject(error) : resolve(key)
        )
      })
    return await this.#scheduler.run(path, derive)
  }
}

/** Rejects with PASSWORD_WEAK. There are no composition rules (NIST SP 800-63B, 3.1.1.2). */
export async function checkPassword(
  password: string,
  uid: string,
  minLength: number
): Promise<void> {
  const { isCommon } = await import('./common-passwords.ts')
  const text = password.normalize('NFKC').toLowerCase()
  if ([...text].length < minLength) {
    throw new RingsetError(
      'PASSWORD_WEAK',
      `a password must contain at least ${minLength} characters`
    )
  }
  const name = userNameOf(uid)
  if (text.replaceAll(name, '').length < 4 || new Set(text).size < 4 || isCommon(text, name)) {
    throw new RingsetError('PASSWORD_WEAK', 'the password is too easy to guess')
  }
}
