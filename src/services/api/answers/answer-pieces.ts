import type { DescField, DescMessage } from '@bufbuild/protobuf'
import type { Fields } from '@ringset/net/rpc'
import { workOfValue } from '@ringset/protocol/packets'
import type { CallWork } from '../../foundation/budgets/call-work.ts'
import { binaryOf, jsonOf } from '../wire.ts'

/** No more list items are added to a chunk once its cost reaches this value. */
const pieceBytes = 32 * 1024

/** How a port encodes a response. */
export interface AnswerFormat {
  whole(schema: DescMessage, answer: object): Buffer
  /** The encoding of some fields, or of some items of a list, in the order of the response. */
  part(schema: DescMessage, part: Part): Buffer
}

interface Part {
  readonly field: DescField
  readonly value: unknown
  /** Whether this is the first or last part of its field, and of the whole response. */
  readonly isFirst: boolean
  readonly isLast: boolean
  readonly opens: boolean
  readonly closes: boolean
}

export const jsonAnswers: AnswerFormat = {
  whole: (schema, answer) => Buffer.from(`${JSON.stringify(jsonOf(schema, answer))}\n`),
  part(schema, { field, value, isFirst, isLast, opens, closes }) {
    const json = JSON.stringify(jsonOf(schema, { [field.localName]: value })[field.jsonName])
    const head = `${opens ? '{' : ','}${isFirst ? `"${field.jsonName}":` : ''}`
    // Keep the opening bracket only in a list's first part, and the closing bracket only in its
    // last.
    const body = json.slice(isFirst ? 0 : 1, isLast ? undefined : -1)
    return Buffer.from(head + body + (closes ? '}\n' : ''))
  }
}

/**
 * The protobuf format. Parts can simply be concatenated, because a decoder merges the messages and
 * appends their repeated fields.
 */
export const binaryAnswers: AnswerFormat = {
  whole: (schema, answer) => binaryOf(schema, jsonOf(schema, answer)),
  part: (schema, { field, value }) => binaryOf(schema, jsonOf(schema, { [field.localName]: value }))
}

/**
 * Encodes a response, and charges its values and bytes. A large response is encoded in chunks,
 * between which the call waits for its budget and yields to other work.
 */
export async function encodeAnswer(
  format: AnswerFormat,
  schema: DescMessage,
  answer: object,
  work: CallWork
): Promise<Buffer[]> {
  const charged = (piece: Buffer, workBytes: number): Buffer => {
    work.debit(Math.max(workBytes - piece.length, 0))
    work.hold(piece.length)
    return piece
  }
  const workBytes = workOfValue(answer)
  if (workBytes <= pieceBytes) return [charged(format.whole(schema, answer), workBytes)]
  const fields = schema.fields.filter(
    ({ localName }) => (answer as Fields)[localName] !== undefined
  )
  const pieces: Buffer[] = []
  for (const field of fields) {
    let isFirst = true
    for (const { value, bytes, isLast } of partsOf(field, (answer as Fields)[field.localName])) {
      await work.pace()
      const closes = isLast && field === fields.at(-1)
      const part = { field, value, isFirst, isLast, opens: pieces.length === 0, closes }
      pieces.push(charged(format.part(schema, part), bytes))
      isFirst = false
    }
  }
  return pieces
}

/** Splits a list into chunks of about `pieceBytes`; yields any other value unchanged. */
function* partsOf(
  field: DescField,
  value: unknown
): Generator<{ value: unknown; bytes: number; isLast: boolean }> {
  if (field.fieldKind !== 'list' || !Array.isArray(value) || value.length === 0) {
    yield { value, bytes: workOfValue(value), isLast: true }
    return
  }
  for (let end = 0; end < value.length;) {
    const start = end
    let bytes = 0
    while (end < value.length && bytes < pieceBytes) bytes += workOfValue(value[end++])
    yield { value: value.slice(start, end), bytes, isLast: end === value.length }
  }
}
