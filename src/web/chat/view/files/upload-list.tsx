import { useEffect, useMemo } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { nameOf } from '../../model/files/file-kind.ts'
import { isPhoto } from '../../model/files/photos.ts'
import { sizeText } from '../../model/files/size-text.ts'
import { chooseOriginal } from '../../model/files/uploader.ts'
import type { Upload, Uploads } from '../../model/files/uploads.ts'
import type { OpenConversation } from '../../model/open-conversation.ts'
import { IconButton } from '../icon-button.tsx'
import { CloseIcon } from '../icons.tsx'
import { FileIcon } from './file-icons.tsx'
import './composing.css'

interface UploadListProps {
  readonly uploads: Uploads
  readonly open: OpenConversation
}

/** Lists the sent messages that are waiting for uploads, followed by the draft's attachments. */
export function UploadList({ uploads, open }: UploadListProps) {
  const listOf = (files: readonly Upload[]) => (
    <ul aria-label={t.files.uploads}>
      {files.map(upload => (
        <Item key={upload} upload={upload} uploads={uploads} open={open} />
      ))}
    </ul>
  )
  const attached = uploads.attachedTo(open.key)
  const waiting = uploads.waitingIn(open.key)
  const hasFiles = waiting.some(message => message.uploads.length > 0)
  return (
    <div class="uploads">
      {waiting.map(message => (
        <div class="waiting-message" key={message.content}>
          {message.failure ? (
            <p class="danger">{message.failure}</p>
          ) : (
            <p class="hint">
              <b>{hasFiles ? t.files.waiting : t.message.states.waiting}</b>
              {(message.content.text || message.original) && ' · '}
              {message.original && t.messageMenu.forward}
              <bdi>{message.content.text.slice(0, 200)}</bdi>
            </p>
          )}
          {message.uploads.length > 0 ? (
            listOf(message.uploads)
          ) : (
            <button
              type="button"
              class="text-button"
              onClick={event => {
                focusField(event)
                open.addToDraft(uploads.withdraw(message))
                uploads.sendComplete()
              }}
            >
              {t.common.cancel}
            </button>
          )}
        </div>
      ))}
      {attached.length > 0 && listOf(attached)}
    </div>
  )
}

function Item({ upload, uploads, open }: UploadListProps & { readonly upload: Upload }) {
  const { file } = upload
  const name = upload.details.voice ? t.files.voice : nameOf(file)
  const thumbnail = upload.thumbnail.value
  const url = useMemo(() => thumbnail && URL.createObjectURL(thumbnail), [thumbnail])
  useEffect(() => () => void (url && URL.revokeObjectURL(url)), [url])
  const failure = upload.failure.value
  const isRunning = !failure && !upload.result.value
  const sentBytes = upload.sentBytes.value
  const remove = (event: MouseEvent): void => {
    focusField(event)
    open.addToDraft(uploads.remove(upload))
  }
  return (
    <li class={failure ? 'upload has-failed' : 'upload'}>
      <span class="upload-picture">{url ? <img src={url} alt="" /> : <FileIcon />}</span>
      <span class="upload-text">
        <b dir="auto">{name}</b>
        {failure ? (
          <span class="danger" role="alert">
            {failure}
          </span>
        ) : (
          <span class="hint">
            {isRunning && `${sizeText(sentBytes)} / `}
            {sizeText(upload.result.value?.sizeBytes ?? file.size)}
          </span>
        )}
        {isRunning && <progress aria-label={name} max={file.size || 1} value={sentBytes} />}
        {upload.isOriginal && <span class="hint">{t.files.original}</span>}
        {!upload.isOriginal && file.size > 0 && isPhoto(file) && (
          <button
            type="button"
            class="text-button"
            onClick={event => {
              focusField(event)
              chooseOriginal(uploads, upload)
            }}
          >
            {t.files.asFile}
          </button>
        )}
      </span>
      {failure && (
        <button type="button" class="text-button" onClick={() => uploads.begin(upload)}>
          {t.common.tryAgain}
        </button>
      )}
      <IconButton icon={CloseIcon} label={t.files.remove(name)} onClick={remove} />
    </li>
  )
}

/** Moves focus to the field when the focused button disappears. */
function focusField({ currentTarget }: MouseEvent): void {
  ;(currentTarget as HTMLButtonElement).form?.querySelector('textarea')?.focus()
}
