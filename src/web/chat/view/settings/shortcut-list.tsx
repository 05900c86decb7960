import { dialogTexts } from '../../language/dialog-texts.ts'
import './shortcut-list.css'

const isApple = /Mac|iPhone|iPad/.test(navigator.userAgent)
const control = isApple ? '⌘' : 'Ctrl'
const alt = isApple ? '⌥' : 'Alt'

const keys: Record<
  keyof ReturnType<typeof dialogTexts>['shortcuts']['actions'],
  readonly string[]
> = {
  find: [control, 'K'],
  neighbour: [alt, '↑ ↓'],
  unread: [alt, 'Shift', '↑ ↓'],
  page: ['PgUp PgDn'],
  search: [control, 'Shift', 'F'],
  edit: ['↑'],
  newLine: ['Shift', 'Enter'],
  styles: [control, 'B I E'],
  cancel: ['Esc'],
  readAll: ['Shift', 'Esc'],
  settings: [control, ','],
  list: [control, '/']
}

export function ShortcutList() {
  return (
    <dl class="shortcuts">
      {Object.entries(dialogTexts().shortcuts.actions).map(([action, text]) => (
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
