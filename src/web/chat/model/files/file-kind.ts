import type { Attachment } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'

/** How the page shows a file. The cluster serves other types only as downloads. */
export function kindOf({ type, voice }: Pick<Attachment, 'type' | 'voice'>) {
  if (/^image\/(png|jpeg|gif|webp|avif)$/.test(type)) return 'picture'
  if (/^video\/(mp4|webm|ogg)\b/.test(type)) return 'video'
  if (!/^audio\/(x-)?(mp4|m4a|webm|ogg|mpeg|wav|flac)\b/.test(type)) return 'file'
  return voice ? 'voice' : 'audio'
}

export function isVisual(file: Pick<Attachment, 'type'>): boolean {
  return kindOf(file) === 'picture' || kindOf(file) === 'video'
}

/** Describes a message's attachments in a few words: "Picture", "plan.pdf", "3 files". */
export function filesText(files: readonly Attachment[]): string {
  const kinds = files.map(kindOf)
  const [kind] = kinds
  if (kinds.every(kind => kind === 'picture')) return t.files.pictures(files.length)
  if (files.length > 1) return t.files.count(files.length)
  return kind === 'video' || kind === 'voice' ? t.files[kind] : nameOf(files[0]!)
}

/**
 * The file name, without characters that change the direction of text, which can disguise the
 * extension.
 */
export function nameOf({ name }: Pick<Attachment, 'name'>): string {
  return name.replace(/[\p{Bidi_Control}\p{Cc}]/gu, '')
}
