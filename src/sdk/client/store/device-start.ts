import type { ClientEvents } from '../api.ts'
import type { Conversations } from '../conversations/conversations.ts'
import type { Start } from '../core-env.ts'
import type { Emitter } from '../emitter.ts'
import type { Receiver } from '../receiving/receiver.ts'
import type { Device } from './device.ts'

interface DeviceStartOptions {
  readonly device: Device
  readonly receiver: Receiver
  readonly conversations: Conversations
  readonly events: Emitter<ClientEvents>
  /** Sequence of the present connection. */
  readonly connSeq: () => number
}

/** Finds where a device begins that has no positions, or only those of another cluster. */
export class DeviceStart {
  readonly #options: DeviceStartOptions
  #done = Promise.resolve()

  constructor(options: DeviceStartOptions) {
    this.#options = options
  }

  /** Resolves when the start of all sessions is persistent. */
  get done(): Promise<void> {
    return this.#done
  }

  begin(): Start {
    const { device, receiver, connSeq } = this.#options
    if (!device.starting) return {}
    let onStarted = (): void => {}
    this.#done = new Promise<void>(resolve => {
      onStarted = resolve
    }).then(async () => {
      await receiver.flush()
      await device.started(connSeq())
    })
    return { onStarted }
  }

  /** See `CoreEnv.onCluster`. */
  onCluster(clusterId: number): Start | undefined {
    const { device, receiver, conversations, events } = this.#options
    if (device.joined(clusterId)) return undefined
    receiver.forget()
    conversations.forget()
    events.emit('reset', undefined)
    return this.begin()
  }
}
