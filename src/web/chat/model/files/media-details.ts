import type { UploadOptions } from '@ringset/sdk/client'
import { kindOf } from './file-kind.ts'

type Details = Pick<UploadOptions, 'width' | 'height' | 'durationMs' | 'thumbnail'>

/** A thumbnail's longer side: twice the display size, for high-density screens. */
const thumbnailPx = 720
const quality = 0.8
const readTimeoutMs = 5_000

/** Extracts dimensions, duration and a thumbnail. The result is empty if the file is unreadable. */
export async function describe(file: Blob): Promise<Details> {
  const kind = kindOf(file)
  if (kind === 'file') return {}
  return await (kind === 'picture' ? describePicture(file) : describeMedia(file)).catch(() => ({}))
}

async function describePicture(file: Blob): Promise<Details> {
  const picture = await createImageBitmap(file)
  try {
    return await withThumbnail(picture, picture.width, picture.height)
  } finally {
    picture.close()
  }
}

async function describeMedia(file: Blob): Promise<Details> {
  const video = document.createElement('video')
  const next = (event: string) =>
    new Promise((resolve, reject) => {
      video.addEventListener(event, resolve)
      video.addEventListener('error', reject)
      setTimeout(reject, readTimeoutMs)
    })
  const url = URL.createObjectURL(file)
  Object.assign(video, { muted: true, playsInline: true, preload: 'auto', src: url })
  try {
    await next('loadedmetadata')
    const { duration, videoWidth, videoHeight } = video
    const durationMs = Number.isFinite(duration) ? Math.round(duration * 1_000) : undefined
    if (videoWidth === 0) return { durationMs }
    // Skip ahead, because the first frame is often black.
    video.currentTime = durationMs ? Math.min(1, duration / 2) : 0.1
    await next('seeked')
    return { durationMs, ...(await withThumbnail(video, videoWidth, videoHeight)) }
  } finally {
    video.removeAttribute('src')
    video.load()
    URL.revokeObjectURL(url)
  }
}

async function withThumbnail(
  source: CanvasImageSource,
  width: number,
  height: number
): Promise<Details> {
  const scale = Math.min(1, thumbnailPx / Math.max(width, height))
  const size = { width: Math.ceil(width * scale), height: Math.ceil(height * scale) }
  const canvas = new OffscreenCanvas(size.width, size.height)
  const context = canvas.getContext('2d')!
  context.imageSmoothingQuality = 'high'
  // Fill with white: JPEG has no transparency, and dark lines would vanish on a dark page.
  context.fillStyle = 'white'
  context.fillRect(0, 0, size.width, size.height)
  context.drawImage(source, 0, 0, size.width, size.height)
  const webp = await canvas.convertToBlob({ type: 'image/webp', quality })
  // Fall back to JPEG, because Safari cannot encode WebP.
  const data =
    webp.type === 'image/webp' ? webp : await canvas.convertToBlob({ type: 'image/jpeg', quality })
  return { width, height, thumbnail: { data, ...size } }
}
