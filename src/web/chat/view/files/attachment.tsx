import { useEffect, useRef, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { isVisual, kindOf, nameOf } from '../../model/files/file-kind.ts'
import { durationText, sizeText } from '../../model/files/size-text.ts'
import { showOverlay } from '../overlays/overlay.tsx'
import { AudioPlayer } from './audio-player.tsx'
import { addressOf, download, type FileProps } from './file-address.ts'
import { DownloadIcon, FileIcon, PlayIcon } from './file-icons.tsx'
import { Viewer, type ViewerProps } from './viewer.tsx'
import './attachment.css'

/**
 * A picture without a thumbnail, such as one from the command line, is loaded automatically up to
 * this size.
 */
const maxUnaskedBytes = 2 * 1024 * 1024

export function AttachmentContent(props: ViewerProps) {
  const { file } = props
  const kind = kindOf(file)
  if (kind === 'file') return <FileCard {...props} />
  if (!isVisual(file)) return <AudioPlayer {...props} />
  return (
    <button type="button" class="visual" onClick={() => showOverlay(<Viewer {...props} />)}>
      <span class="for-screen-readers">{t.files.show} </span>
      <span class="hint" dir="auto">
        {nameOf(file)}
      </span>
      <Thumbnail {...props} />
      {kind === 'video' && (
        <span class="play">
          <PlayIcon />
          {file.durationMs !== undefined && durationText(file.durationMs)}
        </span>
      )}
    </button>
  )
}

/** A thumbnail that loads when scrolled into view, and retries on the next connection. */
export function Thumbnail(props: FileProps) {
  const { chat, file } = props
  const box = useRef<HTMLSpanElement>(null)
  const [url, setUrl] = useState<string>()
  const isConnected = chat.connection.status.value.state === 'connected'
  const part = file.thumbnail ?? (kindOf(file) === 'picture' ? file : undefined)
  useEffect(() => {
    if (url || !part || part.sizeBytes > maxUnaskedBytes) return
    const observer = new IntersectionObserver(entries => {
      if (entries.some(entry => entry.isIntersecting)) addressOf(props, part).then(setUrl, () => {})
    })
    observer.observe(box.current!)
    return () => observer.disconnect()
  }, [isConnected, url === undefined])
  return (
    <span class="thumbnail" ref={box}>
      {url && (
        <img
          key={`${isConnected}`}
          src={url}
          alt=""
          onError={({ currentTarget }) => {
            currentTarget.hidden = true
          }}
        />
      )}
    </span>
  )
}

function FileCard(props: FileProps) {
  const name = nameOf(props.file)
  return (
    <button type="button" class="file-card" title={name} onClick={() => download(props)}>
      <span class="for-screen-readers">{t.files.download('')}</span>
      <span class="file-sign">
        <FileIcon />
      </span>
      <span class="file-text">
        <b dir="auto">{name}</b>
        <span class="hint">
          {[/\.(\w{1,8})$/.exec(name)?.[1]?.toUpperCase(), sizeText(props.file.sizeBytes)]
            .filter(Boolean)
            .join(' · ')}
        </span>
      </span>
      <DownloadIcon />
    </button>
  )
}
