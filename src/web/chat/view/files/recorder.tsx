import { useEffect, useRef, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { PageError } from '../../model/explanation.ts'
import { durationText } from '../../model/files/size-text.ts'
import type { ConversationProps } from '../conversation/conversation-props.ts'
import { IconButton } from '../icon-button.tsx'
import { DeleteIcon, SendIcon } from '../icons.tsx'
import './composing.css'

/**
 * The maximum recording length. The recording then stops, and is attached without being sent.
 * @limit SDK and chat page: voice message duration (ms) → the recording ends, and the user can send
 * it
 */
const maxRecordingMs = 900_000
const audioBitsPerSecond = 32_000
const formats = ['audio/webm;codecs=opus', 'audio/mp4', 'audio/ogg;codecs=opus']

interface RecorderProps extends ConversationProps {
  readonly onEnd: () => void
}

/**
 * The voice recorder, shown in place of the composer. If the user opens another conversation, the
 * recording is kept unsent.
 */
export function Recorder({ chat, open, onEnd }: RecorderProps) {
  const [elapsedMs, setElapsedMs] = useState<number>()
  const outcome = useRef<'keep' | 'send' | 'delete'>('keep')
  const sendButton = useRef<HTMLButtonElement>(null)
  const end = (chosen: typeof outcome.current): void => {
    outcome.current = chosen
    onEnd()
  }
  useEffect(() => {
    const stop = new AbortController()
    const onTime = (ms: number): void => (ms < maxRecordingMs ? setElapsedMs(ms) : onEnd())
    sendButton.current!.focus()
    void chat.notices.attempt(async () => {
      const recording = await record(stop.signal, onTime).catch(() => {
        onEnd()
        throw new PageError(t.files.noMicrophone)
      })
      if (!recording || outcome.current === 'delete') return
      const { file, durationMs } = recording
      chat.uploads.attach(open.key, [file], { voice: true, durationMs })
      if (outcome.current === 'send') await open.sendDraft()
    })
    return () => stop.abort()
  }, [])
  return (
    <form
      class="composer recorder"
      aria-label={t.files.recording}
      onKeyDown={({ key }) => key === 'Escape' && end('delete')}
      onSubmit={event => {
        event.preventDefault()
        end('send')
      }}
    >
      <IconButton icon={DeleteIcon} label={t.files.deleteRecording} onClick={() => end('delete')} />
      <p class={elapsedMs === undefined ? undefined : 'is-recording'}>
        {elapsedMs === undefined
          ? t.files.askingMicrophone
          : `${t.files.recording} ${durationText(elapsedMs)}`}
      </p>
      <button type="submit" class="send" ref={sendButton} aria-label={t.composer.send}>
        <SendIcon />
      </button>
    </form>
  )
}

/**
 * Records until `stop`, or until the microphone is lost. Returns undefined if nothing was recorded.
 */
async function record(stop: AbortSignal, onTime: (elapsedMs: number) => void) {
  const stream = await navigator.mediaDevices.getUserMedia({ audio: true })
  let timer: ReturnType<typeof setInterval> | undefined
  try {
    if (stop.aborted) return undefined
    const mimeType = formats.find(format => MediaRecorder.isTypeSupported(format)) ?? formats[0]!
    const recorder = new MediaRecorder(stream, { mimeType, audioBitsPerSecond })
    const startMs = performance.now()
    const elapsedMs = (): number => Math.round(performance.now() - startMs)
    recorder.start()
    onTime(0)
    timer = setInterval(() => onTime(elapsedMs()), 250)
    stop.addEventListener('abort', () => recorder.stop())
    const { data } = await new Promise<BlobEvent>(resolve => {
      recorder.ondataavailable = resolve
    })
    if (!stop.aborted) onTime(maxRecordingMs)
    const type = mimeType.split(';')[0]!
    const name = `voice-message.${type === 'audio/mp4' ? 'm4a' : type.slice('audio/'.length)}`
    if (data.size === 0) return undefined
    return { file: new File([data], name, { type }), durationMs: elapsedMs() }
  } finally {
    clearInterval(timer)
    for (const track of stream.getTracks()) track.stop()
  }
}
