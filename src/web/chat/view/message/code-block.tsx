import { useEffect, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import type { Notices } from '../../model/notices.ts'
import { copyText } from '../clipboard.ts'
import { IconButton } from '../icon-button.tsx'
import { CopyIcon } from '../icons.tsx'
import type { Piece } from './highlight-worker.ts'

interface CodeBlockProps {
  readonly notices: Notices
  readonly text: string
  /** The full text. A collapsed message shows only its beginning. */
  readonly wholeText: string
  readonly language?: string | undefined
}

export function CodeBlock({ notices, text, wholeText, language }: CodeBlockProps) {
  const [coloured, setColoured] = useState<{ text: string; pieces: readonly Piece[] }>()
  useEffect(() => {
    if (!language) return
    const end = new AbortController()
    import('./highlight.ts')
      .then(({ highlight }) => highlight({ language: language.toLowerCase(), text }, end.signal))
      .then(
        pieces => pieces.length > 0 && setColoured({ text, pieces }),
        () => {}
      )
    return () => end.abort()
  }, [text, language])
  // A bot's streamed text grows while it is displayed.
  const known = coloured && language && text.startsWith(coloured.text) ? coloured : undefined
  return (
    <div class="code-block" dir="ltr">
      {language && <span class="code-language">{language}</span>}
      <IconButton
        icon={CopyIcon}
        label={t.message.copyCode}
        onClick={() => copyText(notices, wholeText)}
      />
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard scrolls long lines. */}
      <pre tabIndex={0}>
        <code>
          {known?.pieces.map(([part, classes]) =>
            classes ? <span class={classes}>{part}</span> : part
          )}
          {text.slice(known?.text.length)}
        </code>
      </pre>
    </div>
  )
}
