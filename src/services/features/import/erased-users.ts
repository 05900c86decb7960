import pMap from 'p-map'
import type { ServiceContext } from '../../foundation/context/context.ts'
import { requestsAtOnce } from './origin.ts'

/** Knows which of some users are erased, also if an erasure begins while the import writes. */
export class ErasedUsers {
  readonly #context: ServiceContext
  readonly #uids: readonly string[]
  readonly #erased = new Set<string>()

  constructor(context: ServiceContext, uids: Iterable<string>) {
    this.#context = context
    this.#uids = [...new Set(uids)]
  }

  /** Whether the erasure of the user has ever begun. */
  has(uid: string): boolean {
    return this.#erased.has(uid)
  }

  /**
   * Runs a write that leaves out erased users. An erasure that begins meanwhile may miss what is
   * written, so it is begun again afterwards.
   */
  async around<T>(write: () => Promise<T>): Promise<T> {
    await this.#findErased(async () => {})
    try {
      return await write()
    } finally {
      await this.#findErased(uid => this.#context.asBackend().eraseUser(uid))
    }
  }

  async #findErased(onFound: (uid: string) => Promise<unknown>): Promise<void> {
    await pMap(
      this.#uids,
      async uid => {
        if (this.has(uid) || (await this.#context.asBackend().erasure(uid)).state === 'none') return
        this.#erased.add(uid)
        await onFound(uid)
      },
      requestsAtOnce
    )
  }
}
