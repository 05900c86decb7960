import { useRef, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { PageError } from '../../model/explanation.ts'
import { nameOf } from '../../model/files/file-kind.ts'
import { durationText } from '../../model/files/size-text.ts'
import { IconButton } from '../icon-button.tsx'
import { addressOf, download, type FileProps } from './file-address.ts'
import { DownloadIcon, PauseIcon, PlayIcon } from './file-icons.tsx'

/** An audio player that loads nothing until the user presses play. */
export function AudioPlayer(props: FileProps) {
  const { chat, file } = props
  const audio = useRef<HTMLAudioElement>(null)
  const [isPlaying, setPlaying] = useState(false)
  const [atMs, setAtMs] = useState(0)
  // A recording made by a browser has no duration metadata.
  const stated = audio.current?.duration ?? Number.NaN
  const durationMs = Number.isFinite(stated) ? stated * 1_000 : (file.durationMs ?? 0)
  const name = file.voice ? t.files.voice : nameOf(file)
  const seek = (toMs: number): void => {
    setAtMs(toMs)
    if (audio.current!.src) audio.current!.currentTime = toMs / 1_000
  }
  const play = async (): Promise<void> => {
    const player = audio.current!
    const url = await addressOf(props)
    if (player.src !== url || player.error) {
      player.src = url
      player.currentTime = atMs / 1_000
    }
    for (const other of document.querySelectorAll('audio')) other.pause()
    await player.play().catch((error: Error) => {
      if (error.name !== 'AbortError') throw new PageError(t.files.notShown)
    })
  }
  return (
    <div class="file-card">
      {/* biome-ignore lint/a11y/useMediaCaption: messages have no captions. */}
      <audio
        ref={audio}
        onPlay={() => setPlaying(true)}
        onPause={() => setPlaying(false)}
        onError={() => setPlaying(false)}
        onTimeUpdate={({ currentTarget }) => setAtMs(currentTarget.currentTime * 1_000)}
        onEnded={() => seek(0)}
      />
      <IconButton
        icon={isPlaying ? PauseIcon : PlayIcon}
        label={isPlaying ? t.files.pause : t.files.play(name)}
        class="file-sign play-button"
        onClick={() => (isPlaying ? audio.current!.pause() : chat.notices.attempt(play))}
      />
      <span class="file-text">
        <input
          type="range"
          aria-label={t.files.position}
          aria-valuetext={durationText(atMs)}
          max={durationMs}
          step="any"
          value={atMs}
          style={{ '--played': `${(100 * atMs) / Math.max(durationMs, atMs, 1)}%` }}
          onInput={({ currentTarget }) => seek(currentTarget.valueAsNumber)}
        />
        <span class="hint">
          {durationMs > 0 && `${durationText(atMs > 0 ? atMs : durationMs)} · `}
          <bdi>{name}</bdi>
        </span>
      </span>
      <IconButton
        icon={DownloadIcon}
        label={t.files.download(name)}
        onClick={() => download(props)}
      />
    </div>
  )
}
