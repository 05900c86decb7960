import { platformBytes } from '@ringset/base/encoding'
import { breakType } from '../eras.ts'
import type { MessageType } from './content-types.ts'
import { messageTypes } from './message-check.ts'

/** Maps API message types to their wire numbers. */
export const typeNumbers = { ...messageTypes, break: breakType } as const
const typeNames = new Map<number, MessageType>(
  Object.entries(typeNumbers).map(([name, number]) => [number, name as MessageType])
)

/** The types that an application can assign to a string or to bytes. */
export const sentTypes = ['text', 'bytes', 'url'] as const

export function typeName(number: number): MessageType {
  return typeNames.get(number) ?? 'other'
}

/**
 * Returns a message's type number. Strings default to the text type unless the application
 * specifies another.
 */
export function typeOf(type: keyof typeof messageTypes | undefined, body: unknown): number {
  return messageTypes[type ?? (typeof body === 'string' ? 'text' : 'bytes')]
}

export function textOf(body: Uint8Array): string {
  return platformBytes.decode(platformBytes.view(body))
}
