import type { Call, Participant } from '@ringset/sdk/calls'
import { useEffect, useReducer, useRef, useState } from 'preact/hooks'
import { callTexts } from '../../language/call-texts.ts'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { placeOfSession, titleOf } from '../../model/destination.ts'
import { explanation } from '../../model/explanation.ts'
import { labelOf } from '../../model/people/names.ts'
import { clockText, endText } from '../../text/call-text.ts'
import { Avatar } from '../avatar.tsx'
import { CallControls } from './call-controls.tsx'
import { repeatTones } from './tones.ts'

interface PanelProps {
  readonly chat: Chat
  readonly call: Call
  onClose(): void
}

/** Above this audio level a member is shown as speaking, and the indicator lingers briefly. */
const speaking = { level: 0.02, holdMs: 800, pollMs: 200 }

/** The running call, beside the conversation. */
export function CallPanel({ chat, call, onClose }: PanelProps) {
  const texts = callTexts()
  const [, render] = useReducer((count: number, _: unknown) => count + 1, 0)
  const [speaker, setSpeaker] = useState('')
  const { state, media, info, participants } = call
  const isOver = state === 'ended'
  useEffect(() => {
    if (isOver) return
    const stop = new AbortController()
    const timer = setInterval(render, speaking.pollMs)
    call.addEventListener('change', render, stop)
    addEventListener('beforeunload', event => call.isViewer || event.preventDefault(), stop)
    return () => {
      clearInterval(timer)
      stop.abort()
    }
  }, [isOver])
  const waits = state === 'ringing' && !participants.some(participant => participant.isConnected)
  useEffect(() => (waits ? repeatTones([425], 1) : undefined), [waits])
  // Focus the panel, because the button that started the call has disappeared.
  const panel = useRef<HTMLElement>(null)
  useEffect(() => panel.current!.focus(), [])
  const isPhone = info?.kind === 'phone'
  const title = isPhone ? t.calls.voice : titleIn(chat, call.place)
  const own = {
    uid: chat.uid,
    stream: media.stream,
    video: media.video,
    isMuted: media.isMuted,
    isConnected: true,
    level: 0
  }
  const grid = useRef<HTMLUListElement>(null)
  const isCompact = !isPhone && [own, ...participants].every(one => one.video === 'off')
  const hasInset = participants.length === 1 && !isCompact
  const tiles = participants.length + (call.isViewer || hasInset ? 0 : 1)
  const columns = participants.some(({ video }) => video === 'screen')
    ? Math.ceil(Math.sqrt(participants.length))
    : columnsFor(tiles, grid.current)
  return (
    <section
      class="call"
      aria-label={texts.title}
      data-state={state}
      data-compact={isCompact}
      tabIndex={-1}
      ref={panel}
    >
      <header>
        <h2 dir="auto">{title}</h2>
        <p role="status">{statusOf(call)}</p>
        {state === 'connected' && !call.isViewer && <time>{clockText(info!.durationMs)}</time>}
      </header>
      {!isOver && (
        <ul
          class="call-grid"
          ref={grid}
          style={{ '--columns': columns }}
          data-tiles={tiles}
          hidden={isPhone}
        >
          {participants.map(participant => (
            <Tile
              key={participant.leg}
              member={participant}
              name={labelOf(participant.uid)}
              speaker={speaker}
            />
          ))}
          {!call.isViewer && <Tile member={own} name={t.common.you} />}
        </ul>
      )}
      {!isOver && call.media.lacksMicrophone && <p class="hint">{texts.listening}</p>}
      {isPhone && !isOver && <Keypad call={call} />}
      <footer>
        {!isOver && !call.isViewer && (
          <CallControls
            chat={chat}
            call={call}
            speaker={speaker}
            onSpeaker={id => setSpeaker(id)}
          />
        )}
        <button type="button" class={isOver ? 'primary' : 'primary danger'} onClick={onClose}>
          {isOver ? texts.close : call.place.startsWith('p2p/') ? texts.hangUp : texts.leave}
        </button>
      </footer>
    </section>
  )
}

/** The number of columns that gives the largest 4:3 tiles. Frequent renders keep it current. */
function columnsFor(tiles: number, grid: HTMLElement | null): number {
  const { clientWidth = 1, clientHeight = 1 } = grid ?? {}
  const widthWith = (columns: number): number =>
    Math.min(clientWidth / columns, ((4 / 3) * clientHeight) / Math.ceil(tiles / columns))
  let best = 1
  for (let columns = 2; columns <= tiles; columns++)
    if (widthWith(columns) > widthWith(best)) best = columns
  return best
}

function titleIn(chat: Chat, place: string): string {
  if (place.startsWith('room/')) return place.replace('room/', '')
  const { kind, name } = placeOfSession(chat.uid, place)
  const listed = chat.conversations.of(place)
  return kind === 'user' ? labelOf(name) : listed ? titleOf(listed) : name
}

function statusOf({ state, problem, error, info, participants }: Call): string {
  const texts = callTexts()
  if (state === 'connected')
    return info!.kind === 'stream' ? texts.live : participants.length === 0 ? texts.alone : ''
  if (state !== 'ended') return texts.states[state]
  if (problem === 'refused') return Object(texts.errors)[Object(error).code] ?? explanation(error)
  if (problem) return texts.problems[problem]
  const { reason, durationMs = 0 } = info ?? {}
  if (reason === 'busy' || reason === 'lost' || reason === 'stopped') return texts.reasons[reason]
  return reason === 'missed' ? texts.noAnswer : endText(reason, durationMs)
}

interface TileProps {
  readonly member: Pick<
    Participant,
    'uid' | 'stream' | 'video' | 'isMuted' | 'isConnected' | 'level'
  >
  readonly name: string
  /** The id of the output device. Undefined for the local tile, which has no sound. */
  readonly speaker?: string
}

function Tile({ member, name, speaker }: TileProps) {
  const texts = callTexts()
  const { stream = null, video, isMuted, isConnected, level } = member
  const picture = useRef<HTMLVideoElement>(null)
  const sound = useRef<HTMLAudioElement>(null)
  const [isBlocked, setBlocked] = useState(false)
  const spokeAtMs = useRef(Number.NEGATIVE_INFINITY)
  const play = () =>
    sound.current?.play().then(
      () => setBlocked(false),
      error => setBlocked(error.name === 'NotAllowedError')
    )
  useEffect(() => {
    picture.current!.srcObject = stream
    // Play audio separately, because a video element is silent until its first frame, and a voice
    // call has no frames.
    if (sound.current) sound.current.srcObject = stream && new MediaStream(stream.getAudioTracks())
    void play()
  }, [stream, isConnected, video])
  useEffect(() => void sound.current?.setSinkId?.(speaker!).catch(() => {}), [speaker])
  if (level > speaking.level && isConnected) spokeAtMs.current = performance.now()
  const speaks = performance.now() - spokeAtMs.current < speaking.holdMs
  const note = isConnected ? isMuted && texts.muted : texts.states.connecting
  return (
    <li data-video={video} data-own={speaker === undefined} data-speaks={speaks}>
      <video
        ref={picture}
        autoplay
        muted
        playsInline
        onDblClick={() => picture.current!.requestFullscreen?.()}
      />
      {/* biome-ignore lint/a11y/useMediaCaption: a call has no captions. */}
      {speaker !== undefined && <audio ref={sound} />}
      {video === 'off' && <Avatar name={member.uid} />}
      {isBlocked && (
        <button type="button" class="primary" onClick={play}>
          {texts.play}
        </button>
      )}
      <p>
        <bdi>{name}</bdi>
        {note && ` · ${note}`}
        {speaks && <span class="for-screen-readers">{texts.speaks}</span>}
      </p>
    </li>
  )
}

function Keypad({ call }: { readonly call: Call }) {
  return (
    <fieldset class="call-keypad" aria-label={callTexts().keypad}>
      {[...'123456789*0#'].map(key => (
        <button type="button" class="secondary" key={key} onClick={() => call.sendTones(key)}>
          {key}
        </button>
      ))}
    </fieldset>
  )
}
