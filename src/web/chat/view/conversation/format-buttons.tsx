import type { RefObject } from 'preact'
import { t } from '../../language/language.ts'
import { type Format, formats, toggleFormat } from '../../text/formats.ts'
import { outline } from '../icons.tsx'

const icons: Record<Format, ReturnType<typeof outline>> = {
  bold: outline('M6.5 10V4.5h4a2.7 2.7 0 0 1 0 5.5h-4v5.5h4.5a2.7 2.7 0 0 0 0-5.5'),
  italic: outline('M8.5 4.5h6M5.5 15.5h6M11.5 4.5l-3 11'),
  strike: outline('M4 10h12M13.5 6.5C13 4 6.5 3.5 6.5 7M6.5 13.5c.5 2.8 7 3 7-.5'),
  code: outline('m7 6-4 4 4 4M13 6l4 4-4 4'),
  quote: outline('M4.5 4.5v11M8 7h7.5M8 13h5'),
  list: outline('M4.5 6h.01M4.5 10h.01M4.5 14h.01M8 6h7.5M8 10h7.5M8 14h7.5')
}

const keys: Partial<Record<string, Format>> = { b: 'bold', i: 'italic', e: 'code' }

function applyFormat(field: HTMLTextAreaElement, format: Format): void {
  const { value, selectionStart, selectionEnd } = field
  const { start, end, text, selection } = toggleFormat(value, selectionStart, selectionEnd, format)
  field.focus()
  field.setSelectionRange(start, end)
  // Use `execCommand`, which unlike `setRangeText` can be undone and fires an `input` event.
  if (text !== '' || start < end) document.execCommand(text ? 'insertText' : 'delete', false, text)
  field.setSelectionRange(...selection)
}

/**
 * Returns whether the key was handled as a formatting shortcut. On a Mac, Ctrl with these letters
 * moves the caret.
 */
export function takeFormatKey(event: KeyboardEvent): boolean {
  const format = keys[event.key?.toLowerCase()]
  const hasControl = /Mac|iPhone|iPad/.test(navigator.userAgent) ? event.metaKey : event.ctrlKey
  if (!format || !hasControl || event.altKey || event.shiftKey) return false
  applyFormat(event.currentTarget as HTMLTextAreaElement, format)
  return true
}

/** Formatting buttons for mouse and touch. Keyboard users have shortcuts and Markdown syntax. */
export function FormatButtons({
  field
}: {
  readonly field: RefObject<HTMLTextAreaElement | null>
}) {
  return (
    <div class="formats">
      {formats.map(format => {
        const Icon = icons[format]
        return (
          <button
            type="button"
            key={format}
            class="icon-button"
            title={t.composer.formats[format]}
            aria-label={t.composer.formats[format]}
            tabIndex={-1}
            onMouseDown={event => event.preventDefault()}
            onClick={() => applyFormat(field.current!, format)}
          >
            <Icon />
          </button>
        )
      })}
    </div>
  )
}
