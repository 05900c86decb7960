import { useSignal } from '@preact/signals'
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks'
import { dialogTexts } from '../../language/dialog-texts.ts'
import { language, t } from '../../language/language.ts'
import type { DraftStore } from '../../model/draft.ts'
import { Dialog, useOverlay } from '../overlays/overlay.tsx'
import { hasKeyboard } from '../page-state.ts'
import { type Emoji, findEmoji, loadEmoji } from './emoji-data.ts'
import './emoji-picker.css'

/** Each emoji group's number in the data file, and its icon. */
const groups = {
  frequent: [-1, '🕘'],
  smileys: [0, '😀'],
  people: [1, '👋'],
  nature: [3, '🌿'],
  food: [4, '🍎'],
  travel: [5, '🚲'],
  activities: [6, '⚽'],
  objects: [7, '💡'],
  symbols: [8, '➕'],
  flags: [9, '🏁']
} as const
type Group = keyof typeof groups

const frequent = [
  '👍 ❤️ 😂 🎉 🙏 👀 ✅ 🔥 😀 😄 🤣 😊 😉 😍 😎 🤩 🥳 😋 🤔 🙃 😅 😬 😢 😭',
  '😤 😱 😴 🤯 👎 👋 👏 💪 🤞 👌 🚀 💯 ✨ ⭐ 💡 ❌ ❓ ❗ ☕ 🍕 🎂 🎁 📅 🔒'
].flatMap(row => row.split(' '))
const tones = ['✋', '✋🏻', '✋🏼', '✋🏽', '✋🏾', '✋🏿']
const columns = 8
const steps: Record<string, number> = {
  ArrowLeft: -1,
  ArrowRight: 1,
  ArrowUp: -columns,
  ArrowDown: columns
}

export interface PickerProps {
  /** Stores recent choices like drafts: per user, until sign-out. */
  readonly store: DraftStore
  readonly onPick: (emoji: string) => void
}

export function ReactDialog({ store, onPick }: PickerProps) {
  const { close } = useOverlay()
  const pick = (emoji: string): void => {
    close()
    onPick(emoji)
  }
  return (
    <Dialog title={t.messageMenu.react} class="react-dialog">
      <EmojiPicker store={store} onPick={pick} />
    </Dialog>
  )
}

export function EmojiPicker({ store, onPick }: PickerProps) {
  const { all, hasFailed, load } = useEmoji()
  const typed = useSignal('')
  const group = useSignal<Group>('frequent')
  const tone = useSignal(Number(store.draftOf('skin tone')))
  const field = useRef<HTMLInputElement>(null)
  useLayoutEffect(() => {
    if (hasKeyboard.matches) field.current!.focus()
  }, [])
  const used = store.draftOf('emoji').split(' ').filter(Boolean)
  const recent = [...new Set([...used, ...frequent])].slice(0, frequent.length)
  const shown = emojiOf(all, typed.value, group.value, recent)
  const withTone = ({ emoji, skins }: Choice) =>
    skins?.find(skin => skin.tone === tone.value)?.emoji ?? emoji
  const pick = (chosen: Choice): void => {
    store.saveDraft('emoji', [...new Set([chosen.emoji, ...used])].slice(0, 2 * columns).join(' '))
    onPick(withTone(chosen))
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key === 'Enter' && typed.value.trim() !== '' && shown[0]) pick(shown[0])
    if (event.key === 'ArrowDown') document.querySelector<HTMLElement>('.emoji-grid > *')?.focus()
    if (event.key === 'Enter' || event.key === 'ArrowDown') event.preventDefault()
  }
  const setTone = (chosen: number): void => {
    tone.value = chosen
    store.saveDraft('skin tone', `${chosen}`)
  }
  const showGroup = (chosen: Group): void => {
    typed.value = ''
    group.value = chosen
  }
  return (
    <div class="emoji-panel">
      <div class="emoji-search">
        <input
          ref={field}
          aria-label={dialogTexts().emoji.find}
          placeholder={dialogTexts().emoji.find}
          autocomplete="off"
          autocapitalize="none"
          value={typed.value}
          onInput={event => {
            typed.value = event.currentTarget.value
          }}
          onKeyDown={onKeyDown}
        />
        <Tones tone={tone.value} onChange={setTone} />
      </div>
      <Groups shown={typed.value === '' ? group.value : undefined} onChoose={showGroup} />
      {shown.length > 0 ? (
        <Grid key={group.value + typed.value} choices={shown} textOf={withTone} onPick={pick} />
      ) : (
        <p class="hint" role="status">
          {all ? dialogTexts().emoji.none : hasFailed ? t.common.notLoaded : t.common.loading}
          {hasFailed && (
            <button type="button" class="text-button" onClick={load}>
              {t.common.tryAgain}
            </button>
          )}
        </p>
      )}
    </div>
  )
}

type Choice = Pick<Emoji, 'emoji'> & Partial<Emoji>

/** Returns the emoji to display. The frequently used group works without the data file. */
function emojiOf(
  all: readonly Emoji[] = [],
  typed: string,
  group: Group,
  recent: readonly string[]
): readonly Choice[] {
  if (typed.trim() !== '') return findEmoji(all, typed).slice(0, 20 * columns)
  if (group !== 'frequent') return all.filter(emoji => emoji.group === groups[group][0])
  return recent.map(emoji => all.find(other => other.emoji === emoji) ?? { emoji })
}

function useEmoji() {
  const all = useSignal<readonly Emoji[] | undefined>(undefined)
  const hasFailed = useSignal(false)
  const load = async (): Promise<void> => {
    hasFailed.value = false
    all.value = await loadEmoji(language.value).catch(() => undefined)
    hasFailed.value = !all.peek()
  }
  useEffect(() => void load(), [])
  return { all: all.value, hasFailed: hasFailed.value, load }
}

function Tones({ tone, onChange }: { readonly tone: number; onChange(tone: number): void }) {
  return (
    <select
      aria-label={dialogTexts().emoji.tone}
      title={dialogTexts().emoji.tone}
      value={tone}
      onChange={event => onChange(event.currentTarget.selectedIndex)}
    >
      {tones.map((sign, at) => (
        <option key={sign} value={at}>
          {sign}
        </option>
      ))}
    </select>
  )
}

function Groups(props: { readonly shown: Group | undefined; onChoose(group: Group): void }) {
  return (
    <div class="emoji-groups">
      {(Object.keys(groups) as Group[]).map(group => (
        <button
          type="button"
          key={group}
          title={dialogTexts().emoji.groups[group]}
          aria-label={dialogTexts().emoji.groups[group]}
          aria-pressed={group === props.shown}
          onClick={() => props.onChoose(group)}
        >
          {groups[group][1]}
        </button>
      ))}
    </div>
  )
}

interface GridProps {
  readonly choices: readonly Choice[]
  readonly textOf: (choice: Choice) => string
  readonly onPick: (choice: Choice) => void
}

function Grid({ choices, textOf, onPick }: GridProps) {
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = steps[event.key]
    if (step === undefined) return
    event.preventDefault()
    const buttons = [...(event.currentTarget as Element).querySelectorAll('button')]
    buttons[buttons.indexOf(event.target as HTMLButtonElement) + step]?.focus()
  }
  return (
    // biome-ignore lint/a11y/useSemanticElements: a fieldset has a border and a legend.
    <div
      class="emoji-grid"
      role="group"
      aria-label={dialogTexts().emoji.title}
      onKeyDown={onKeyDown}
    >
      {choices.map((choice, index) => (
        <button
          type="button"
          key={choice.emoji}
          title={choice.annotation}
          tabIndex={index === 0 ? 0 : -1}
          onClick={() => onPick(choice)}
        >
          {textOf(choice)}
        </button>
      ))}
    </div>
  )
}
