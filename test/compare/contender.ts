import type { Sandbox } from './sandbox.ts'

/** A system in the comparison. The function that creates one throws if a program is missing. */
export interface Contender {
  /** The title of its row, with its version. */
  readonly name: string
  /** Completes the sentence "an acknowledged message is …". */
  readonly guarantee: string
  /** How long it must run before it does all its usual work. */
  readonly warmUpSeconds: number
  /** Starts its servers with empty data. The sandbox stops them. */
  start(sandbox: Sandbox, users: number): Promise<Service>
}

/** The running servers of a contender. */
export interface Service {
  /** The CPU time of these processes and their children is attributed to the contender. */
  readonly pids: readonly number[]
  /** Opens the connection of a user. Users are numbered from 0. */
  connect(user: number, onMessage: (text: string) => void): Promise<Send>
  /** How often the servers have refused a message so far, which its client then had to retry. */
  refusals(): Promise<number>
  /** How many delivery receipts it has stored so far, if it defers them and counts them. */
  receipts?(): Promise<number>
  /** Counts the stored messages, where storing them depends on our configuration. */
  stored?(): Promise<number>
}

/** Resolves when the server has acknowledged the message. */
export type Send = (to: number, text: string, id: number) => Promise<unknown>

export const userName = (user: number): string => `u${user}`
