import { useRef } from 'preact/hooks'
import { SmileIcon } from '../icons.tsx'

const columns = 8
const emoji = [
  '😀 😄 😂 🤣 😊 😉 😍 😘',
  '😎 🤩 🥳 😋 🤔 🙃 😅 😬',
  '😢 😭 😤 😡 😱 😴 🤒 🤯',
  '👍 👎 👋 👏 🙏 💪 🤞 👀',
  '❤️ 🧡 💛 💚 💙 💜 🖤 💔',
  '🎉 🎂 🎁 🔥 ✨ ⭐ ☀️ 🌧️',
  '☕ 🍕 🍺 🍷 🚲 🚗 ✈️ 🏠',
  '✅ ❌ ❓ ❗ 💡 📎 📅 🔒'
].flatMap(row => row.split(' '))

const steps: Record<string, number> = {
  ArrowLeft: -1,
  ArrowRight: 1,
  ArrowUp: -columns,
  ArrowDown: columns
}

/** Frequent emoji, for systems without a convenient input of their own. */
export function EmojiPicker({ onPick }: { readonly onPick: (emoji: string) => void }) {
  const panel = useRef<HTMLDivElement>(null)
  const opener = useRef<HTMLButtonElement>(null)
  const open = (): void => {
    const { left, top } = opener.current!.getBoundingClientRect()
    panel.current!.style.left = `${left}px`
    panel.current!.style.bottom = `${innerHeight - top}px`
    panel.current!.style.maxHeight = `calc(${top}px - 2 * var(--space-3))`
    panel.current!.showPopover()
    panel.current!.querySelector('button')!.focus()
  }
  const pick = (chosen: string): void => {
    panel.current!.hidePopover()
    onPick(chosen)
  }
  const onKeyDown = (event: KeyboardEvent): void => {
    const step = steps[event.key]
    if (step === undefined) return
    event.preventDefault()
    const buttons = [...panel.current!.querySelectorAll('button')]
    buttons[buttons.indexOf(document.activeElement as HTMLButtonElement) + step]?.focus()
  }
  return (
    <>
      <button type="button" class="icon-button" ref={opener} onClick={open}>
        <SmileIcon />
        <span class="for-screen-readers">Insert an emoji</span>
      </button>
      {/* biome-ignore lint/a11y/useSemanticElements: a fieldset has a border and a legend. */}
      <div
        class="emoji-picker"
        popover="auto"
        ref={panel}
        role="group"
        aria-label="Emoji"
        onKeyDown={onKeyDown}
      >
        {emoji.map((one, index) => (
          <button type="button" key={one} tabIndex={index === 0 ? 0 : -1} onClick={() => pick(one)}>
            {one}
          </button>
        ))}
      </div>
    </>
  )
}
