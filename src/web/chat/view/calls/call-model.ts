import { signal } from '@preact/signals'
import { type Call, type CallInfo, Calls } from 'ringset/calls'
import { p2pSession } from 'ringset/client'
import type { Chat } from '../../model/chat.ts'

/** What the first load asks for. `check`: a call may be ringing. */
export interface CallWish {
  readonly action: 'check' | 'voice' | 'video' | 'join'
  readonly place: string
  readonly call?: CallInfo | undefined
}

/** The calls of a tab. It takes part in one at a time. */
export class CallModel {
  readonly calls: Calls
  readonly ringing = signal<readonly CallInfo[]>([])
  /** It remains after an end that needs an explanation. */
  readonly current = signal<Call | undefined>(undefined)
  readonly asksForNumber = signal(false)
  readonly #ownSession: string

  constructor({ client, uid }: Chat) {
    this.#ownSession = p2pSession(uid, uid)
    this.calls = new Calls(client)
    this.calls.addEventListener('change', () => {
      this.ringing.value = this.calls.ringing
    })
  }

  follow({ action, place, call }: CallWish): void {
    if (action === 'check') this.calls.check(place)
    else if (place === this.#ownSession) this.asksForNumber.value = true
    else if (call?.kind === 'stream') this.show(this.calls.watch(call))
    else this.show(this.calls.start(place, { video: action === 'video' }))
  }

  dial(number: string): void {
    this.asksForNumber.value = false
    this.show(this.calls.start(this.#ownSession, { number: number.replace(/[^+\d]/g, '') }))
  }

  /** Hangs up the previous call. */
  show(call: Call | undefined): void {
    void this.current.peek()?.hangUp()
    this.current.value = call
    void call?.ended.then(() => {
      if (this.current.peek() === call && call.info?.reason === 'completed') this.show(undefined)
    })
  }

  stop(): void {
    this.show(undefined)
    this.calls.close()
  }
}
