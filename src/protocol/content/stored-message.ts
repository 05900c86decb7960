import { ByteReader, ByteWriter } from '@ringset/base/encoding'
import { type Message, message as messageField } from '../packets/layouts.ts'

export function decodeMessage(bytes: Buffer): Message {
  return messageField.read(new ByteReader(bytes))
}

export function encodeMessage(message: Message): Buffer {
  const writer = new ByteWriter(64 + message.body.length)
  messageField.write(writer, message)
  return writer.finish()
}

/** Whether a stored message was erased. Only erased messages are stored with a status. */
export const isRecalled = ({ header }: Message): boolean => header?.status !== undefined

/** When the message was stored. Unlike `atMs`, it matches the event time for imports too. */
export const storedAtMs = ({ atMs, header }: Message): number => header?.importedAtMs ?? atMs
