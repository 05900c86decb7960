import { type Signal, untracked, useSignalEffect } from '@preact/signals'
import type { CallInfo } from '@ringset/sdk/calls'
import type { ComponentChildren } from 'preact'
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { isQuietNow } from '../../installed/alerts.ts'
import { callTexts } from '../../language/call-texts.ts'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { labelOf } from '../../model/people/names.ts'
import { Avatar } from '../avatar.tsx'
import { type CallIntent, CallModel } from './call-model.ts'
import { CallPanel } from './call-panel.tsx'
import { repeatTones } from './tones.ts'
import './calls.css'

interface ScreenProps {
  readonly chat: Chat
  readonly wishes: Signal<readonly CallIntent[] | undefined>
  readonly isInCall: Signal<boolean>
}

/** Shows this tab's current call and any incoming calls. */
export function CallScreens({ chat, wishes, isInCall }: ScreenProps) {
  const [model] = useState(() => new CallModel(chat))
  useEffect(() => () => model.stop(), [])
  useSignalEffect(() => {
    const waiting = wishes.value ?? []
    if (waiting.length > 0) wishes.value = []
    for (const wish of waiting) untracked(() => model.follow(wish))
  })
  const call = model.current.value
  useEffect(() => {
    if (call === undefined) return
    isInCall.value = true
    void call.ended.then(() => {
      if ((model.current.peek() ?? call) === call) isInCall.value = false
    })
  }, [call])
  return (
    <>
      {call && (
        <CallPanel key={call} chat={chat} call={call} onClose={() => model.show(undefined)} />
      )}
      {(model.ringing.value.length > 0 || model.asksForNumber.value) && (
        <Cards>
          {model.ringing.value.map(info => (
            <Incoming key={info.id} chat={chat} model={model} info={info} />
          ))}
          {model.asksForNumber.value && <NumberForm model={model} />}
        </Cards>
      )}
    </>
  )
}

/**
 * Shows the call cards. They do not take focus, unless a modal dialog would make them unreachable.
 */
function Cards({ children }: { readonly children: ComponentChildren }) {
  const ref = useRef<HTMLDialogElement>(null)
  useLayoutEffect(() => {
    if (!document.querySelector(':modal')) return
    const dialog = ref.current!
    dialog.open = false
    dialog.showModal()
    // Focus the dialog itself, or the next space typed would press a button.
    dialog.focus()
    return () => dialog.close()
  }, [])
  return (
    <dialog
      open
      class="call-cards"
      aria-label={callTexts().title}
      tabIndex={-1}
      ref={ref}
      onClose={() => ref.current?.setAttribute('open', '')}
    >
      {children}
    </dialog>
  )
}

function Incoming({ chat, model, info }: { chat: Chat; model: CallModel; info: CallInfo }) {
  const texts = callTexts()
  useEffect(() => {
    const isMuted = (chat.conversations.of(info.place)?.notify ?? 'all') !== 'all'
    const ringing = isQuietNow(chat).then(isQuiet =>
      isQuiet || isMuted ? undefined : repeatTones([660, 880, 660, 880], 0.25)
    )
    return () => void ringing.then(stop => stop?.())
  }, [])
  const answer = (video: boolean) => () => model.show(model.calls.answer(info, { video }))
  return (
    <section aria-label={`${t.calls.ringing}: ${labelOf(info.from)}`}>
      <div class="person" role="alert">
        <Avatar name={info.from} />
        <p>
          <b dir="auto">{labelOf(info.from)}</b>
          <br />
          {info.hasVideo ? t.calls.video : t.calls.voice}
        </p>
      </div>
      <button
        type="button"
        class="primary danger"
        onClick={() => chat.notices.attempt(() => model.calls.decline(info))}
      >
        {texts.decline}
      </button>
      <button type="button" class="primary" onClick={answer(false)}>
        {texts.answer}
      </button>
      {info.hasVideo && (
        <button type="button" class="primary" onClick={answer(true)}>
          {texts.answerWithVideo}
        </button>
      )}
    </section>
  )
}

function NumberForm({ model }: { readonly model: CallModel }) {
  const texts = callTexts()
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    model.dial(`${new FormData(event.currentTarget as HTMLFormElement).get('number')}`)
  }
  const close = (): void => {
    model.asksForNumber.value = false
  }
  return (
    <form aria-label={t.calls.voice} onSubmit={onSubmit}>
      <label>
        {texts.number}
        <input
          name="number"
          type="tel"
          required
          pattern="\+[1-9]([ \-]?\d){6,14}"
          ref={field => field?.focus()}
        />
      </label>
      <button type="button" class="secondary" onClick={close}>
        {texts.close}
      </button>
      <button type="submit" class="primary">
        {texts.title}
      </button>
    </form>
  )
}
