import type { Message, QuietHours } from '@ringset/sdk/client'
import { isQuiet, Personal } from '@ringset/sdk/client'
import { localValues } from '../model/browser-storage.ts'
import type { Chat } from '../model/chat.ts'
import { isAttentive, isWide } from '../view/page-state.ts'

/** The `localValues` key that mutes the sound. */
export const silentKey = 'ringset silent'
/** How long quiet hours are cached, since another device may change them. */
const keptMs = 60_000
const pauseMs = 2_000

const known = new WeakMap<Chat, { hours: Promise<QuietHours | undefined>; atMs: number }>()
let audio: AudioContext | undefined
let playedAtMs = 0

export function forgetQuietHours(chat: Chat): void {
  known.delete(chat)
}

export async function isQuietNow(chat: Chat): Promise<boolean> {
  const hours = await quietHoursOf(chat)
  return hours !== undefined && isQuiet(hours, Date.now())
}

/** Moves the quiet hours to this device's time zone, since the user is at this device. */
export async function followTimeZone(chat: Chat): Promise<void> {
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions()
  const differs = (hours: QuietHours | undefined): hours is QuietHours =>
    hours !== undefined && !hours.keepsTimeZone && canonical(hours.timeZone) !== canonical(timeZone)
  if (!differs(await quietHoursOf(chat))) return
  const personal = new Personal(chat.client)
  // Reread the quiet hours, because another device may have changed them.
  const hours = await personal.quietHours()
  if (differs(hours)) await personal.setQuietHours({ ...hours, timeZone })
  forgetQuietHours(chat)
}

/** Normalizes a time zone name, because runtimes name some zones differently. */
function canonical(timeZone: string): string {
  return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone
}

/** Returns the quiet hours. If the request fails, the previously cached hours are used. */
function quietHoursOf(chat: Chat): Promise<QuietHours | undefined> {
  const before = known.get(chat)
  if (!before || Date.now() - before.atMs > keptMs) {
    const hours = new Personal(chat.client)
      .quietHours({ timeoutMs: 2_000 })
      .catch(() => before?.hours)
    known.set(chat, { hours, atMs: Date.now() })
  }
  return known.get(chat)!.hours
}

/** Plays the tone for an unread message, unless the user is viewing its conversation. */
export async function sound(chat: Chat, { session, msgid, thread }: Message): Promise<void> {
  if (localValues.get(silentKey) || (await isQuietNow(chat))) return
  const listed = chat.conversations.of(session)
  const root = thread?.broadcast ? undefined : thread?.root
  const hidesMain = chat.thread.peek() && !isWide.peek()
  const open = root || hidesMain ? chat.thread.peek() : chat.open.peek()
  const isOpen =
    open?.kind === 'conversation' && open.live.session === session && open.live.root === root
  const isRead = (isOpen && isAttentive.peek()) || (!root && msgid <= (listed?.readTo ?? 0))
  if (isRead || listed?.isRequest || Date.now() - playedAtMs < pauseMs) return
  playedAtMs = Date.now()
  playTone()
}

export function playTone(): void {
  // Skip the tone before any user interaction, because browsers would defer it until the first
  // click.
  if (navigator.userActivation?.hasBeenActive === false) return
  audio ??= new AudioContext()
  void audio.resume()
  const { currentTime, destination } = audio
  const tone = new OscillatorNode(audio, { frequency: 660 })
  const volume = new GainNode(audio)
  tone.frequency.setValueAtTime(880, currentTime + 0.09)
  volume.gain
    .setValueAtTime(0.15, currentTime)
    .exponentialRampToValueAtTime(0.001, currentTime + 0.4)
  tone.connect(volume).connect(destination)
  tone.start()
  tone.stop(currentTime + 0.4)
}
