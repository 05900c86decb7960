import { type Attachment, type BasicClient, Files, RingsetError } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'
import { PageError } from '../explanation.ts'
import { describe } from './media-details.ts'
import { isPhoto, withoutLocation } from './photos.ts'
import { sizeText } from './size-text.ts'
import { Upload, type Uploads } from './uploads.ts'

const instances = new WeakMap<BasicClient, Files>()

/** Returns the client's shared `Files` instance, so that its URL cache is reused. */
export function filesOf(client: BasicClient): Files {
  if (!instances.has(client)) instances.set(client, new Files(client))
  return instances.get(client)!
}

export async function upload(client: BasicClient, upload: Upload): Promise<Attachment> {
  const { session, details, cancellation, isOriginal } = upload
  const file =
    isPhoto(upload.file) && !isOriginal ? await withoutLocation(upload.file) : upload.file
  const found = details.voice || isOriginal ? {} : await describe(file)
  upload.thumbnail.value = found.thumbnail?.data
  const files = filesOf(client)
  try {
    const stored = await files.upload({ session }, file, {
      ...found,
      ...details,
      signal: cancellation.signal,
      onProgress: ({ sentBytes }) => {
        upload.sentBytes.value = sentBytes
      }
    })
    return isOriginal ? { ...stored, type: 'application/octet-stream' } : stored
  } catch (error) {
    if (!(error instanceof RingsetError) || error.code !== 'FILE_TOO_LARGE') throw error
    throw new PageError(t.files.tooLarge(sizeText((await files.limits()).maxBytes)))
  }
}

/** Replaces a photo's upload with an upload of the original file. */
export function chooseOriginal(uploads: Uploads, photo: Upload): void {
  const original = Object.assign(new Upload(photo.place, photo.file, {}), { isOriginal: true })
  uploads.replace(photo, original)
}

export function discard(client: BasicClient, session: string, file: Attachment): Promise<void> {
  return filesOf(client).discard({ session }, file)
}
