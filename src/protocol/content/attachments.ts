import * as rules from '../arguments.ts'
import { fileLimits, isFileId } from '../files.ts'
import type { Attachment } from './content-types.ts'

const { integer, optional, text } = rules

export const fileId: rules.Rule<string> = (value, name) => {
  if (isFileId(value)) return value
  throw rules.invalid(name, 'a file id', value)
}

const pixels = integer(1, 1_000_000)
export const pictureSize = { width: pixels, height: pixels }

export const mediaDetails = {
  width: optional(pixels),
  height: optional(pixels),
  durationMs: optional(integer(0)),
  voice: optional(rules.flag)
}

const stored = { id: fileId, type: text(fileLimits.typeBytes), sizeBytes: integer(0) }

/** Like `rules.fields`, but drops undefined fields, and those that a later release has added. */
function knownFields(known: Record<string, rules.Rule<unknown>>): rules.Rule<object> {
  return (value, name) => {
    if (typeof value !== 'object' || value === null) throw rules.invalid(name, 'an object', value)
    const entries = Object.entries(known).map(([key, rule]) => {
      return [key, rule((value as Record<string, unknown>)[key], `${name}.${key}`)]
    })
    return Object.fromEntries(entries.filter(([, field]) => field !== undefined))
  }
}

export const attachment = knownFields({
  ...stored,
  name: text(fileLimits.nameBytes),
  ...mediaDetails,
  thumbnail: optional(knownFields({ ...stored, ...pictureSize }))
}) as rules.Rule<Attachment>

export const attachments = rules.list(attachment, 0, fileLimits.filesPerMessage)

/** Returns the ids of the files and their thumbnails. */
export function fileIdsOf(files: readonly Attachment[]): string[] {
  return [...new Set(files.flatMap(({ id, thumbnail }) => (thumbnail ? [id, thumbnail.id] : [id])))]
}
