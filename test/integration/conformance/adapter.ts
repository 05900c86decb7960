/*
 * A kind of client joins the conformance suite with an `Adapter`, an entry in conformance.test.ts
 * and its exceptions in docs/guarantees.md. An adapter uses its client as the documentation tells
 * an application to. It must not remove repeated messages, or hide what the client reports.
 */

/** An event that an application observes from its client. */
export type Observation =
  /** `isFlagged`: the client has said that it may be a duplicate. */
  | { readonly type: 'message'; readonly text: string; readonly isFlagged?: boolean }
  | { readonly type: 'gap' | 'reset' }
  /** The client has stopped, and receives nothing more. */
  | { readonly type: 'error'; readonly code: string }

export type Report = (observation: Observation) => void

export interface Setup {
  readonly uid: string
  /** Signs in. A client does that when it starts. */
  token(): string
  readonly credentialFile: string
  /** `tcp://host:port` of gateways. */
  readonly gateways: readonly string[]
  /** `ws://host:port` of gateways. */
  readonly webGateways: readonly string[]
  /** `host:port` of the peer ports of nodes. */
  readonly peers: readonly string[]
  /** The ports of load balancers on loopback, for clients that have one address. */
  readonly httpPort: number
  readonly mqttPort: number
}

/**
 * Starts a client. Resolves when a new device would receive any message that is sent from now on.
 */
export type Start = (report: Report) => Promise<Client>

export interface Client {
  /** Resolves when the message is stored. Rejects with an error that has a `code`. */
  send(to: string, text: string): Promise<void>
  /** Copies the client's entire state. The result starts a client from that copy, once. */
  copy(): Promise<Start>
  stop(): Promise<void>
}

export interface Adapter {
  /** The heading of its column. */
  readonly name: string
  /** Distinguishes adapters that share a column in failure messages. */
  readonly variant?: string
  /** Where the position of a device is kept. `none`: the client only sends. */
  readonly position: 'client' | 'server' | 'none'
  /** A new device. It reports messages from other users. */
  create(setup: Setup): Start
}

/** The fields of a message that store-check.ts compares. */
export interface ShownMessage {
  readonly msgid: number
  readonly text?: string | undefined
  readonly recalled: boolean
  readonly reactions?: readonly { readonly emoji: string; readonly count: number }[] | undefined
  readonly replies?: { readonly count: number } | undefined
}

/** An entry of the conversation list, with its main timeline, oldest first. */
export interface ShownConversation {
  readonly session: string
  readonly unread: number
  readonly messages: readonly ShownMessage[]
  /** Whether the client says that its copy may lack older messages. */
  readonly hasOlder: boolean
}

export interface StoringClient {
  /** Resolves when the client has caught up. */
  online(): Promise<void>
  /** Reads the whole history of a conversation, as a user who scrolls to its beginning does. */
  readAll(session: string): Promise<void>
  /** What an application would show if it started from the store now, without a network. */
  shownOffline(): Promise<ShownConversation[]>
  /** Its copies of the messages that the server has lost. */
  lost(): Promise<readonly { readonly atMs: number; readonly text?: string | undefined }[]>
  stop(): Promise<void>
  /** Kills the client without giving it time to store anything. */
  kill(): Promise<void>
}

/** A kind of client that keeps received messages. */
export interface StoreAdapter {
  /** It becomes part of uids. */
  readonly name: string
  /** Starts a client with all its files in this folder. It need not be online yet. */
  start(setup: Setup, folder: string): Promise<StoringClient>
}

/** One start of an application that signs in at an entry point. */
export interface Launch {
  readonly user: string
  /** The folder for all files of its store. */
  readonly folder: string
  /** The entry point. The server API is at `/api`. */
  readonly url: string
  readonly movedFrom?: string
  /** How far the device's clock is ahead. */
  readonly laterMs: number
}

/** A running application, as device-rules.test.ts observes it. */
export interface App {
  /** Resolves with the code of the first error, or with `online`. */
  outcome(): Promise<string>
  /** The texts of the conversation with a user, and of its preview in the list. */
  texts(peer: string): Promise<string[]>
  /** Adds a message to the outbox. */
  write(peer: string, text: string): Promise<void>
  damage(): Promise<{ lostSignIn: boolean; lostUnsent?: number | null | undefined } | undefined>
  signOut(): Promise<void>
  stop(): Promise<void>
}

export type LaunchApp = (launch: Launch) => Promise<App>
