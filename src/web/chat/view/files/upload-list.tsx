import type { OutboxUpload } from '@ringset/sdk/client'
import { useEffect, useMemo } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { nameOf } from '../../model/files/file-kind.ts'
import { isPhoto } from '../../model/files/photos.ts'
import { sizeText } from '../../model/files/size-text.ts'
import { chooseOriginal } from '../../model/files/uploader.ts'
import type { Upload, Uploads } from '../../model/files/uploads.ts'
import type { OpenConversation } from '../../model/open-conversation.ts'
import { type HeldMessage, refusalOf } from '../../model/unsent/outbox.ts'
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
  const attached = uploads.attachedTo(open.key)
  const held = open.outbox.heldIn(open.key)
  const hasFiles = held.some(message => message.uploads.length > 0)
  return (
    <div class="uploads">
      {held.map(message => (
        <div class="waiting-message" key={message.id}>
          <Summary message={message} hasFiles={hasFiles} />
          {message.uploads.length > 0 ? (
            <ul aria-label={t.files.uploads}>
              {message.uploads.map(({ file, ...shared }) => (
                <Item key={file.id} upload={uploads.of(file)} {...{ shared, uploads, open }} />
              ))}
            </ul>
          ) : (
            <button
              type="button"
              class="text-button"
              onClick={event => {
                focusField(event)
                open.addToDraft(uploads.withdraw(message))
              }}
            >
              {t.common.cancel}
            </button>
          )}
        </div>
      ))}
      {attached.length > 0 && (
        <ul aria-label={t.files.uploads}>
          {attached.map(upload => (
            <Item key={upload.id} upload={upload} uploads={uploads} open={open} />
          ))}
        </ul>
      )}
    </div>
  )
}

function Summary({ message, hasFiles }: { message: HeldMessage; hasFiles: boolean }) {
  if (message.kind === 'forward' && message.error) return <p class="danger">{refusalOf(message)}</p>
  const text = message.kind === 'forward' ? t.messageMenu.forward : message.content.text
  return (
    <p class="hint">
      <b>{hasFiles ? t.files.waiting : t.message.states.waiting}</b>
      {text && ' · '}
      <bdi>{text.slice(0, 200)}</bdi>
    </p>
  )
}

interface ItemProps extends UploadListProps {
  readonly upload: Upload
  /** The file's state in the outbox, where another tab may be uploading it. */
  readonly shared?: Omit<OutboxUpload, 'file'>
}

function Item({ upload, shared, uploads, open }: ItemProps) {
  const { file } = upload
  const name = upload.details.voice ? t.files.voice : nameOf(file)
  const thumbnail = upload.thumbnail.value
  const url = useMemo(() => thumbnail && URL.createObjectURL(thumbnail), [thumbnail])
  useEffect(() => () => void (url && URL.revokeObjectURL(url)), [url])
  const result = shared?.attachment ?? upload.result.value
  const refusal = shared?.error && refusalOf({ kind: 'message', error: shared.error })
  const failure = result ? undefined : (refusal ?? upload.failure.value)
  const isRunning = !failure && !result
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
            {sizeText(result?.sizeBytes ?? upload.sizeBytes)}
          </span>
        )}
        {isRunning && <progress aria-label={name} max={upload.sizeBytes || 1} value={sentBytes} />}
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
