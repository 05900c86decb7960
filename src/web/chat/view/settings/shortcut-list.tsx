import { t } from '../../language/language.ts'
import './shortcut-list.css'

const isApple = /Mac|iPhone|iPad/.test(navigator.userAgent)
const control = isApple ? '⌘' : 'Ctrl'
const alt = isApple ? '⌥' : 'Alt'

const keys: Record<keyof typeof t.shortcuts.actions, readonly string[]> = {
  find: [control, 'K'],
  neighbour: [alt, '↑ ↓'],
  unread: [alt, 'Shift', '↑ ↓'],
  search: [control, 'Shift', 'F'],
  edit: ['↑'],
  newLine: ['Shift', 'Enter'],
  cancel: ['Esc'],
  settings: [control, ','],
  list: [control, '/']
}

export function ShortcutList() {
  return (
    <dl class="shortcuts">
      {Object.entries(t.shortcuts.actions).map(([action, text]) => (
        <div key={action}>
          <dt>{text}</dt>
          <dd>
            {keys[action as keyof typeof keys].map(key => (
              <kbd key={key}>{key}</kbd>
            ))}
          </dd>
        </div>
      ))}
    </dl>
  )
}
