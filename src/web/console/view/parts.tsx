import { computed, signal } from '@preact/signals'
import type { Reads } from '@ringset/operations/console-api'
import type { ComponentChildren } from 'preact'
import { useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { overview } from '../model/cluster.ts'
import { sentence } from '../model/format.ts'
import { type Failure, read } from '../model/server.ts'

interface CardProps {
  readonly title: ComponentChildren
  readonly note?: ComponentChildren
  readonly tools?: ComponentChildren
  readonly class?: string
  readonly children: ComponentChildren
}

export function Card({ title, note, tools, class: kind = '', children }: CardProps) {
  const id = useId()
  return (
    <section class={`card ${kind}`} aria-labelledby={id}>
      <header>
        <h2 id={id}>{title}</h2>
        <p class="note">{note}</p>
        {tools && <div class="tools">{tools}</div>}
      </header>
      {children}
    </section>
  )
}

interface TableProps {
  /** If true, each row's cells are stacked vertically on a phone. */
  readonly stacks?: boolean
  readonly label: string
  /** A title that begins with `#` marks a numeric column. */
  readonly columns: readonly string[]
  readonly rows: readonly (readonly ComponentChildren[])[]
  readonly empty: ComponentChildren
}

export function Table({ label, columns, rows, empty, stacks }: TableProps) {
  if (rows.length === 0) return <p class="empty">{empty}</p>
  const kindOf = (i: number) => (columns[i]!.startsWith('#') ? 'numeric' : undefined)
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it.
    <section class="scrolling" aria-label={`Table of ${label}`} tabIndex={0}>
      <table class={stacks ? 'stacked' : undefined}>
        <thead>
          <tr>
            {columns.map((title, i) => (
              <th key={title} scope="col" class={kindOf(i)}>
                {title.replace('#', '') || <span class="for-screen-readers">Actions</span>}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((cells, row) => (
            <tr key={row}>
              {cells.map((cell, i) => (
                <td key={i} data-title={(stacks && columns[i]) || undefined} class={kindOf(i)}>
                  {cell}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  )
}

export type Tone = 'good' | 'warn' | 'bad' | 'quiet' | 'gold'

export function Badge({
  tone,
  children
}: {
  readonly tone: Tone
  readonly children: ComponentChildren
}) {
  return <span class={`badge ${tone}`}>{children}</span>
}

/** A list of name-value pairs. */
export function Facts(props: {
  readonly class?: string
  readonly facts: readonly (readonly [string, ComponentChildren])[]
}) {
  return (
    <dl class={props.class ?? 'facts'}>
      {props.facts.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  )
}

/** Renders text from the server, in which backticks enclose code. */
export function Prose({ text }: { readonly text: string }) {
  return <>{text.split('`').map((part, i) => (i % 2 === 1 ? <code key={i}>{part}</code> : part))}</>
}

export function FailureNote({ failure }: { readonly failure: Failure | undefined }) {
  if (failure === undefined) return null
  // The remedy for BAD_REQUEST is meant for programmers.
  const remedy = failure.code === 'BAD_REQUEST' ? '' : failure.remedy
  return (
    <p class="failure" role="alert">
      <Prose text={`${sentence(failure.message)} ${remedy}`} />
    </p>
  )
}

export interface Answer<T> {
  readonly value?: T | undefined
  readonly failure?: Failure | undefined
}

/** Counts the changes that this page has made without a task. */
export const ownChanges = signal(0)
const lastChange = computed(() => {
  const ended = overview.value?.tasks.find(({ state }) => state !== 'running')
  return `${ownChanges.value} ${ended?.id}`
})

/**
 * Reads again after each change, and at an interval while the page is visible. After a failure, the
 * last value stays.
 */
export function useRead<Name extends keyof Reads>(call: Name, everyMs: number, name = '') {
  const [answer, setAnswer] = useState<Answer<Reads[Name]>>({})
  useLayoutEffect(() => setAnswer({}), [call, name])
  useEffect(() => {
    let isMounted = true
    let timer: number | undefined
    const poll = async (isFirst = false): Promise<void> => {
      if (isFirst || !document.hidden) {
        const next = await read(call, { name }).then(
          value => ({ value, failure: undefined }),
          (failure: Failure) => ({ failure })
        )
        if (isMounted) setAnswer(before => ({ ...before, ...next }))
      }
      if (isMounted) timer = setTimeout(poll, everyMs)
    }
    void poll(true)
    return () => {
      isMounted = false
      clearTimeout(timer)
    }
  }, [call, everyMs, name, lastChange.value])
  return answer
}

export function Loaded<T>(props: {
  readonly answer: Answer<T>
  readonly children: (value: T) => ComponentChildren
}) {
  const { value, failure } = props.answer
  if (value === undefined && failure === undefined) return <p class="empty">Loading…</p>
  return (
    <>
      <FailureNote failure={failure} />
      {value !== undefined && props.children(value)}
    </>
  )
}

export function Dialog(props: {
  readonly title: string
  readonly onClose: () => void
  /** If true, Esc does not close the dialog. */
  readonly staysOpen?: boolean | undefined
  readonly children: ComponentChildren
}) {
  const dialog = useRef<HTMLDialogElement>(null)
  const id = useId()
  useLayoutEffect(() => {
    const opener = document.activeElement as HTMLElement | null
    dialog.current!.showModal()
    return () => opener?.focus()
  }, [])
  // Browsers let a page refuse only the first Esc, so the dialog reopens after a second one.
  return (
    <dialog
      ref={dialog}
      aria-labelledby={id}
      onCancel={event => props.staysOpen && event.preventDefault()}
      onClose={() => (props.staysOpen ? dialog.current?.showModal() : props.onClose())}
    >
      <h2 id={id}>{props.title}</h2>
      {props.children}
    </dialog>
  )
}

const icons = {
  kill: 'M10 3v6.5M6.2 5.4a6 6 0 1 0 7.6 0',
  pause: 'M7.5 5v10M12.5 5v10',
  cut: 'M8 13.5l-1 1a2.5 2.5 0 0 1-3.5-3.5L6 8.5M12 6.5l1-1A2.5 2.5 0 0 1 16.5 9L14 11.5M7 3.5l6 13',
  more: 'M5 10a.5.5 0 1 0 0 .01M10.5 10a.5.5 0 1 0 0 .01M16 10a.5.5 0 1 0 0 .01',
  close: 'M5.5 5.5l9 9M14.5 5.5l-9 9',
  check: 'm4.5 10.5 3.5 3.5 7.5-8',
  warning: 'M10 4.5v7M10 15.4v.1',
  theme: 'M10 3.5a6.5 6.5 0 1 0 0 13 6.5 6.5 0 0 0 0-13v13M10 7h5.5M10 10h6.5M10 13h5.5'
}

export function Icon({ name }: { readonly name: keyof typeof icons }) {
  return (
    <svg class="icon" viewBox="0 0 20 20" aria-hidden="true">
      <path d={icons[name]} />
    </svg>
  )
}

export function IconButton(props: {
  readonly icon: keyof typeof icons
  readonly label: string
  readonly onClick: () => void
}) {
  const { icon, label, onClick } = props
  return (
    <button type="button" class="icon-button" title={label} aria-label={label} onClick={onClick}>
      <Icon name={icon} />
    </button>
  )
}
