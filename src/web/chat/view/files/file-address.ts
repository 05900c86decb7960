import type { Attachment, FileRef } from '@ringset/sdk/client'
import { changeTexts } from '../../language/change-texts.ts'
import type { Chat } from '../../model/chat.ts'
import { PageError } from '../../model/explanation.ts'
import { filesOf } from '../../model/files/uploader.ts'

const probeTimeoutMs = 2_000

export interface FileProps {
  readonly chat: Chat
  readonly session: string
  readonly file: Attachment
}

/** Requests a file's URL. It expires within minutes, so call this only when the URL is needed. */
export async function addressOf(props: FileProps, part: FileRef = props.file): Promise<string> {
  return (await filesOf(props.chat.client).address({ session: props.session }, part)).url
}

export function download({ chat, session, file }: FileProps): Promise<boolean> {
  return chat.notices.attempt(async () => {
    // A cached address needs no request, and the browser would fail to load it without a word.
    if (chat.client.status.state !== 'connected' || chat.connection.interruption.peek()) {
      await filesOf(chat.client)
        .limits({ timeoutMs: probeTimeoutMs })
        .catch(() => Promise.reject(new PageError(changeTexts().downloadWaits)))
    }
    const { url } = await filesOf(chat.client).address({ session }, file, { download: true })
    const link = Object.assign(document.createElement('a'), { href: url, download: '' })
    // Use a new tab: browsers ignore cross-origin `download`, and an error would replace the page.
    if (link.origin !== location.origin) link.target = '_blank'
    link.rel = 'noreferrer'
    link.click()
  })
}
