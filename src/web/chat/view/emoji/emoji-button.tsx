import { useRef, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { IconButton } from '../icon-button.tsx'
import { SmileIcon } from '../icons.tsx'
import { lazy } from '../lazy.tsx'
import type { PickerProps } from './emoji-picker.tsx'

const EmojiPicker = lazy(async () => (await import('./emoji-picker.tsx')).EmojiPicker)

/** A button that opens the emoji picker above it. */
export function EmojiButton({ store, onPick }: PickerProps) {
  const panel = useRef<HTMLDivElement>(null)
  const [isOpen, setOpen] = useState(false)
  const open = ({ currentTarget }: MouseEvent): void => {
    const { left, top } = (currentTarget as Element).getBoundingClientRect()
    panel.current!.style.left = `${left}px`
    panel.current!.style.bottom = `${innerHeight - top}px`
    panel.current!.style.maxHeight = `calc(${top}px - 2 * var(--space-3))`
    panel.current!.showPopover()
  }
  const pick = (chosen: string): void => {
    panel.current!.hidePopover()
    onPick(chosen)
  }
  return (
    <>
      <IconButton icon={SmileIcon} label={t.composer.insertEmoji} onClick={open} />
      <div
        class="emoji-picker"
        popover="auto"
        ref={panel}
        onToggle={({ newState }) => setOpen(newState === 'open')}
      >
        {isOpen && <EmojiPicker store={store} onPick={pick} />}
      </div>
    </>
  )
}
