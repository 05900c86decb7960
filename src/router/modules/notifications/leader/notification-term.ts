import type { EndpointId } from '@ringset/protocol'
import type { Term } from '#conversation/term.ts'

/** The `push` section of the configuration. The values may change while the router runs. */
export interface NotificationOptions {
  readonly enabled: boolean
  readonly showsText: boolean
  readonly delayMs: number
  readonly pauseMs: number
  /**
   * The push services that `senders` support besides Web Push. Notifications for any other service
   * go to the event journal instead.
   */
  readonly services?: readonly string[]
  /** The endpoints that send to push services. */
  readonly senders: readonly EndpointId[]
}

export type NotificationTerm = Term & { readonly notifications: NotificationOptions | undefined }
