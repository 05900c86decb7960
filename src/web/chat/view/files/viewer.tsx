import type { Attachment } from '@ringset/sdk/client'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { explanation } from '../../model/explanation.ts'
import { kindOf, nameOf } from '../../model/files/file-kind.ts'
import { sizeText } from '../../model/files/size-text.ts'
import { IconButton } from '../icon-button.tsx'
import { BackIcon } from '../icons.tsx'
import { useMessageOverlay } from '../message/use-message-overlay.ts'
import { Dialog } from '../overlays/overlay.tsx'
import { addressOf, download, type FileProps } from './file-address.ts'
import { DownloadIcon, NextIcon } from './file-icons.tsx'

export interface ViewerProps extends FileProps {
  readonly msgid: number | undefined
  readonly visuals: readonly Attachment[]
}

/** A full-window viewer for a message's pictures and videos. */
export function Viewer({ visuals, msgid, ...first }: ViewerProps) {
  useMessageOverlay(first.session, msgid)
  const [at, setAt] = useState(visuals.indexOf(first.file))
  const props = { ...first, file: visuals[at]! }
  const move = (step: number): void => setAt(at => (at + step + visuals.length) % visuals.length)
  useLayoutEffect(() => {
    const onKeyDown = ({ key, target }: KeyboardEvent): void => {
      const step = { ArrowLeft: -1, ArrowRight: 1 }[key]
      if (step && !(target instanceof HTMLVideoElement)) move(step)
    }
    addEventListener('keydown', onKeyDown)
    return () => removeEventListener('keydown', onKeyDown)
  }, [])
  return (
    <Dialog title={nameOf(props.file)} class="viewer">
      <Stage key={at} {...props} />
      <div class="viewer-bar">
        {visuals.length > 1 && (
          <>
            <IconButton icon={BackIcon} label={t.files.previous} onClick={() => move(-1)} />
            <span aria-live="polite">
              {at + 1} / {visuals.length}
            </span>
            <IconButton icon={NextIcon} label={t.files.next} onClick={() => move(1)} />
          </>
        )}
        <button type="button" class="secondary" onClick={() => download(props)}>
          <DownloadIcon />
          {t.files.download(`(${sizeText(props.file.sizeBytes)})`)}
        </button>
      </div>
    </Dialog>
  )
}

function Stage(props: FileProps) {
  const [url, setUrl] = useState<string>()
  const [failure, setFailure] = useState<string>()
  const [isZoomed, setZoomed] = useState(false)
  const position = useRef(0)
  /** Also called after an error, because the URL may have expired during a long video. */
  const load = async (): Promise<void> => {
    try {
      const newest = await addressOf(props)
      if (newest === url) setFailure(t.files.notShown)
      else setUrl(newest)
    } catch (error) {
      setFailure(explanation(error))
    }
  }
  useEffect(() => void load(), [])
  if (failure || !url) {
    return (
      <p class={failure ? 'stage' : 'stage late'} role="status">
        {failure ?? t.common.loading}
      </p>
    )
  }
  if (kindOf(props.file) === 'picture') {
    return (
      <button
        type="button"
        class="stage"
        aria-label={t.files.zoom}
        aria-pressed={isZoomed}
        onClick={() => setZoomed(!isZoomed)}
      >
        <img src={url} alt="" onError={load} />
      </button>
    )
  }
  return (
    <div class="stage">
      {/* biome-ignore lint/a11y/useMediaCaption: messages have no captions. */}
      <video
        src={url}
        controls
        autoplay
        playsInline
        onError={load}
        onLoadedMetadata={({ currentTarget }) => {
          if (position.current > 0) currentTarget.currentTime = position.current
        }}
        onTimeUpdate={({ currentTarget }) => {
          if (currentTarget.readyState > 0) position.current = currentTarget.currentTime
        }}
      />
    </div>
  )
}
