import { signal } from '@preact/signals'
import type { CallStatus } from '@ringset/sdk/calls'
import { p2pSession } from '@ringset/sdk/client'
import { useEffect, useLayoutEffect, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { callStepOf } from '../../text/call-text.ts'
import { IconButton } from '../icon-button.tsx'
import { CameraIcon, PhoneIcon } from '../icons.tsx'
import { lazy } from '../lazy.tsx'
import type { CallIntent } from './call-model.ts'

/* The call code that is part of the initial bundle. */

/** Passes intents to the lazily loaded call code. Undefined until it is needed. */
const wishes = signal<readonly CallIntent[] | undefined>(undefined)
const isInCall = signal(false)
/** How long a call counts as recent. It far exceeds the ring time, to allow for a wrong clock. */
const recentMs = 300_000
const CallScreens = lazy(async () => (await import('./call-screens.tsx')).CallScreens)

function intent(other: CallIntent): void {
  wishes.value = [...(wishes.peek() ?? []), other]
}

/** Fetches a call's status, and starts ringing if needed. Returns undefined on failure. */
async function statusOf({ client }: Chat, place: string): Promise<CallStatus | undefined> {
  const status = await client
    .request<CallStatus>('GET', 'calls', { query: { place } })
    .catch(() => undefined)
  if (status?.call?.state === 'ringing') intent({ action: 'check', place })
  return status
}

export function CallLayer({ chat }: { readonly chat: Chat }) {
  useLayoutEffect(() => {
    const stop = chat.client.on('message', message => {
      if (callStepOf(message) === 'started') intent({ action: 'check', place: message.session })
    })
    return () => {
      stop()
      wishes.value = undefined
    }
  }, [chat])
  // Check for ringing calls, because an invitation is not redelivered after a reload.
  const isLoaded = chat.conversations.loaded.value
  useEffect(() => {
    for (const { session, latest, group } of chat.conversations.items.peek()) {
      if (group || !latest) continue
      if (callStepOf(latest) === 'started' || Date.now() - latest.atMs < recentMs)
        void statusOf(chat, session)
    }
  }, [isLoaded])
  return wishes.value ? (
    <CallScreens key={chat} chat={chat} wishes={wishes} isInCall={isInCall} />
  ) : null
}

interface ButtonProps {
  readonly chat: Chat
  readonly place: string
  /** A value that changes whenever a call may have started or ended in this place. */
  readonly news?: unknown
}

/** Starts a call in a place, or shows that one is running. */
export function CallButtons({ chat, place, news }: ButtonProps) {
  const [{ call, isOffered }, setStatus] = useState<CallStatus>({ isOffered: false })
  const isJoined = isInCall.value
  const isConnected = chat.connection.status.value.state === 'connected'
  useEffect(() => {
    let isCurrent = true
    const ask = async (): Promise<void> => {
      if (!isCurrent || !isConnected) return
      const status = await statusOf(chat, place)
      if (status && isCurrent) setStatus(status)
      if (!status || status.call) setTimeout(ask, 10_000)
    }
    void ask()
    return () => {
      isCurrent = false
    }
  }, [news, isJoined, isConnected])
  // Hide the buttons during a call, because any of them would end it.
  if (isJoined) return null
  const isRoom = place.startsWith('room/')
  if (call?.state === 'active' && call.kind !== 'phone') {
    return (
      <button
        type="button"
        class="secondary"
        onClick={() => intent({ action: 'join', place, call })}
      >
        <CameraIcon />
        {isRoom ? t.calls.watch : `${t.calls.join} (${call.members.length})`}
      </button>
    )
  }
  if (!isOffered) return null
  const isOwn = place === p2pSession(chat.uid, chat.uid)
  const isCrowded = place.startsWith('group/') && matchMedia('(max-width: 30rem)').matches
  return (
    <>
      {!isRoom && (
        <IconButton
          icon={PhoneIcon}
          label={isOwn ? t.calls.phone : t.calls.voice}
          onClick={() => intent({ action: 'voice', place })}
        />
      )}
      {!isOwn && !isCrowded && (
        <IconButton
          icon={CameraIcon}
          label={isRoom ? t.calls.goLive : t.calls.video}
          onClick={() => intent({ action: 'video', place })}
        />
      )}
    </>
  )
}
