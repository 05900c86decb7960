import { t } from '../../language/language.ts'
import { PageError } from '../explanation.ts'
import { withoutMetadata } from './picture-metadata.ts'

const quality = 0.92

/** Also checks the extension, because some systems report no media type for camera formats. */
export function isPhoto({ type, name }: File): boolean {
  return (
    /^image\/(?!svg)/.test(type) ||
    /\.(jpe?g|hei[cf]|avif|jxl|tiff?|dng|cr[23]|nef|arw|raf|orf|rw2)$/i.test(name)
  )
}

/** Strips a photo's location. Rejects with a `PageError` if the browser cannot read the photo. */
export async function withoutLocation(photo: File): Promise<File> {
  const parts = withoutMetadata(new Uint8Array(await photo.arrayBuffer()))
  if (parts) return new File(parts, photo.name, { type: photo.type })
  return await redrawn(photo).catch(() => {
    throw new PageError(t.files.keepsLocation)
  })
}

async function redrawn(photo: File): Promise<File> {
  const picture = await createImageBitmap(photo)
  const canvas = new OffscreenCanvas(picture.width, picture.height)
  const context = canvas.getContext('2d')!
  // Fill with white, because JPEG has no transparency.
  context.fillStyle = 'white'
  context.fillRect(0, 0, canvas.width, canvas.height)
  context.drawImage(picture, 0, 0)
  picture.close()
  const type = 'image/jpeg'
  const data = await canvas.convertToBlob({ type, quality })
  return new File([data], `${photo.name.replace(/\.\w+$/, '')}.jpg`, { type })
}
