import { useLayoutEffect, useRef, useState } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { IconButton } from '../icon-button.tsx'
import { AttachIcon } from '../icons.tsx'

/** The file picker button. While it is shown, the page also accepts pasted and dropped files. */
export function Attach({ onFiles }: { readonly onFiles: (files: File[]) => void }) {
  const input = useRef<HTMLInputElement>(null)
  const [isDragging, setDragging] = useState(false)
  const take = useRef(onFiles)
  take.current = files => {
    onFiles(files)
    input.current!.form!.querySelector('textarea')!.focus()
  }
  useLayoutEffect(() => listen(input.current!, files => take.current(files), setDragging), [])
  const onChange = (): void => {
    take.current([...input.current!.files!])
    input.current!.value = ''
  }
  return (
    <>
      <input type="file" multiple hidden ref={input} onChange={onChange} />
      <IconButton icon={AttachIcon} label={t.files.attach} onClick={() => input.current!.click()} />
      {isDragging && <p class="drop-hint">{t.files.drop}</p>}
    </>
  )
}

function listen(
  own: Element,
  take: (files: File[]) => void,
  setDragging: (is: boolean) => void
): () => void {
  const end = new AbortController()
  // A thread pane receives the files dropped on it, and the conversation receives all others.
  const paneOf = (target: EventTarget | null) =>
    target instanceof Element ? target.closest('section.thread') : null
  const hasFiles = (data: DataTransfer | null): data is DataTransfer =>
    !!data?.types.includes('Files') && !document.querySelector('dialog[open]')
  const onDrag = (event: DragEvent): void => {
    const { type, dataTransfer, relatedTarget } = event
    if (!hasFiles(dataTransfer)) return
    event.preventDefault()
    const isOwn = paneOf(event.target) === paneOf(own)
    setDragging(isOwn && (type === 'dragover' || (type === 'dragleave' && relatedTarget !== null)))
    if (isOwn && type === 'drop') take([...dataTransfer.files])
  }
  const onPaste = (event: ClipboardEvent): void => {
    const data = event.clipboardData
    // Prefer the text, because office programs also put an image of copied text on the clipboard.
    const isText = data?.types.includes('text/html') && data.types.includes('text/plain')
    if (isText || !hasFiles(data) || paneOf(event.target) !== paneOf(own)) return
    event.preventDefault()
    take([...data.files])
  }
  for (const type of ['dragover', 'dragleave', 'drop'] as const) {
    addEventListener(type, onDrag, { signal: end.signal })
  }
  document.addEventListener('paste', onPaste, { signal: end.signal })
  return () => end.abort()
}
