import { computed, effect, type ReadonlySignal, signal } from '@preact/signals'
import type { BasicClient, ConnectionStatus } from '@ringset/sdk/client'

/**
 * The grace period before an interruption is reported. Shorter interruptions, such as the restart
 * of a gateway, are not shown. This counts ticks rather than time, because a page that was frozen
 * for a while needs a moment to connect again.
 */
const graceTicks = 4
const tickMs = 250
/** The probe timeout. It exceeds the time that the client needs to detect a lost connection. */
const probeTimeoutMs = 60_000

export type Interruption = 'disconnected' | 'sending' | undefined

/** The state of the connection, and whether the page reports an interruption. */
export class Connection {
  readonly status: ReadonlySignal<ConnectionStatus>
  /** The current interruption. `sending` means reconnected, but with messages still unsent. */
  readonly interruption: ReadonlySignal<Interruption>
  /** The number of messages that the cluster has not stored yet. */
  readonly waiting: ReadonlySignal<number>
  /** Whether the browser's store was damaged and may have lost unsent messages. */
  readonly hasLostUnsent = signal(false)
  readonly stop: () => void
  readonly #client: BasicClient
  readonly #isProbing = signal(false)

  /** @param inOutbox the number of messages that wait in the outbox */
  constructor(client: BasicClient, inOutbox: ReadonlySignal<number> = signal(0)) {
    this.#client = client
    // The client also counts those that this tab is transmitting.
    const inClient = signal(0)
    this.waiting = computed(() => Math.max(inClient.value, inOutbox.value))
    const status = signal(client.status)
    const interrupted = signal(false)
    const countWaiting = (): void => {
      inClient.value = client.unsentCounts.waiting
      this.hasLostUnsent.value = !!client.storeDamage && client.storeDamage.lostUnsent !== 0
    }
    countWaiting()
    client.on('outgoing', countWaiting)
    client.on('state', value => {
      // Count again, because the client learns of an earlier run's messages only after opening its
      // store.
      countWaiting()
      status.value = value
      this.#isProbing.value = false
    })
    const isConnected = computed(() => status.value.state === 'connected' && !this.#isProbing.value)
    this.stop = effect(() => {
      if (isConnected.value) {
        if (this.waiting.value === 0) interrupted.value = false
        return
      }
      let ticks = 0
      const timer = setInterval(() => {
        ticks++
        if (ticks === graceTicks) interrupted.value = true
      }, tickMs)
      return () => clearInterval(timer)
    })
    this.status = status
    this.interruption = computed(() => {
      if (!interrupted.value) return undefined
      return isConnected.value ? 'sending' : 'disconnected'
    })
  }

  /**
   * Call when the browser reports that it is offline. Loopback and local networks may still work,
   * so the connection counts as interrupted only until a request is answered.
   */
  async probe(): Promise<void> {
    if (this.#isProbing.peek()) return
    this.#isProbing.value = true
    await this.#client.conversations({ limit: 1 }, { timeoutMs: probeTimeoutMs }).catch(() => {})
    this.#isProbing.value = false
  }
}
