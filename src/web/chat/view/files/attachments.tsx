import type { Attachment } from '@ringset/sdk/client'
import type { Chat } from '../../model/chat.ts'
import { isVisual } from '../../model/files/file-kind.ts'
import { lazy } from '../lazy.tsx'

const Content = lazy(async () => (await import('./attachment.tsx')).AttachmentContent)
export const Thumbnail = lazy(
  async () => (await import('./attachment.tsx')).Thumbnail,
  () => null
)

interface AttachmentsProps {
  readonly chat: Chat
  readonly session: string
  readonly msgid: number | undefined
  readonly files: readonly Attachment[]
}

const largest = { widthPx: 360, heightPx: 320 }
const smallestPx = 96

/**
 * A message's attachments. The frames start at their final size, so the layout does not shift when
 * their content loads.
 */
export function Attachments({ chat, session, msgid, files }: AttachmentsProps) {
  const visuals = files.filter(isVisual)
  const others = files.filter(file => !isVisual(file))
  return (
    <div class="attachments">
      {[...visuals, ...others].map((file, at) => (
        <div
          key={`${at} ${file.id}`}
          class={at >= visuals.length ? 'frame row' : visuals.length > 1 ? 'frame tile' : 'frame'}
          style={at === 0 && visuals.length === 1 ? sizeOf(file) : undefined}
        >
          <Content chat={chat} session={session} msgid={msgid} file={file} visuals={visuals} />
        </div>
      ))}
    </div>
  )
}

function sizeOf({ width = 320, height = 240 }: Attachment) {
  const scale = Math.min(1, largest.widthPx / width, largest.heightPx / height)
  const [widthPx, heightPx] = [width, height].map(side => Math.max(smallestPx, side * scale))
  return { width: `${widthPx}px`, aspectRatio: `${widthPx} / ${heightPx}` }
}
