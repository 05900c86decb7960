import { signal } from '@preact/signals'
import { type Call, type CallInfo, Calls } from '@ringset/sdk/calls'
import { type Message, p2pSession } from '@ringset/sdk/client'
import { callTexts } from '../../language/call-texts.ts'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { callStepOf } from '../../text/call-text.ts'
import { confirmAction } from '../overlays/overlay.tsx'

/** A request from the initial bundle to the call code. `check`: a call may be ringing. */
export interface CallIntent {
  readonly action: 'check' | 'voice' | 'video' | 'join'
  readonly place: string
  readonly call?: CallInfo | undefined
}

/** Manages a tab's calls. A tab takes part in only one call at a time. */
export class CallModel {
  readonly calls: Calls
  readonly ringing = signal<readonly CallInfo[]>([])
  /** The current call. It stays set after ending if the reason must be shown. */
  readonly current = signal<Call | undefined>(undefined)
  readonly asksForNumber = signal(false)
  readonly #chat: Chat
  readonly #ownSession: string
  /** The ids of the calls in which this tab has taken part. */
  readonly #joined = new Set<unknown>()
  readonly #stopListening: () => void

  constructor(chat: Chat) {
    const { client, uid } = chat
    this.#chat = chat
    this.#stopListening = client.on(
      'message',
      message => void this.#markRead(message).catch(() => {})
    )
    this.#ownSession = p2pSession(uid, uid)
    this.calls = new Calls(client)
    this.calls.addEventListener('change', () => {
      this.ringing.value = this.calls.ringing
    })
  }

  follow({ action, place, call }: CallIntent): void {
    if (action === 'check') this.calls.check(place)
    else if (place === this.#ownSession) this.asksForNumber.value = true
    else if (call?.kind === 'stream') this.show(this.calls.watch(call))
    else if (place.startsWith('room/')) {
      const question = {
        title: t.calls.goLive,
        text: callTexts().goLive,
        action: callTexts().start
      }
      confirmAction(question, () => this.show(this.calls.start(place, { video: true })))
    } else this.show(this.calls.start(place, { video: action === 'video' }))
  }

  dial(number: string): void {
    this.asksForNumber.value = false
    this.show(this.calls.start(this.#ownSession, { number: number.replace(/[^+\d]/g, '') }))
  }

  /** Makes a call the current call, and hangs up the previous one. */
  show(call: Call | undefined): void {
    void this.current.peek()?.hangUp()
    this.current.value = call
    call?.addEventListener('change', () => call.info && this.#joined.add(call.info.id))
    void call?.ended.then(() => {
      if (this.current.peek() === call && call.info?.reason === 'completed') this.show(undefined)
    })
  }

  stop(): void {
    this.show(undefined)
    this.calls.close()
    this.#stopListening()
  }

  /** Marks a handled call's notices as read, unless other messages are unread. */
  async #markRead(notice: Message): Promise<void> {
    const { client, conversations, uid } = this.#chat
    const { session, msgid, content } = notice
    const step = callStepOf(notice)
    const { id, kind } = content.fields ?? {}
    const isHandled =
      kind === 'pair' ? step === 'answered' || step === 'ended' : this.#joined.has(id)
    if (!step || !isHandled) return
    const readTo = conversations.of(session)?.readTo ?? 0
    const { messages } = await client.history(session, { from: readTo + 1, limit: 50 })
    const isKnown = (message: Message) =>
      message.from === uid ||
      message.msgid > msgid ||
      (callStepOf(message) && message.content.fields?.id === id)
    if (messages.some(message => message.msgid === msgid) && messages.every(isKnown))
      client.markRead(session, msgid)
  }
}
