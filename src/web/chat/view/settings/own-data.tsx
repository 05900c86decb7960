import { useSignal } from '@preact/signals'
import { type ExportPage, writeExport } from '@ringset/base/async'
import { dialogTexts } from '../../language/dialog-texts.ts'
import type { SectionProps } from './section-props.ts'

const pageTimeoutMs = 60_000

/** Downloads the same document as `ringset user export`. */
export function OwnData({ chat: { client, notices } }: Pick<SectionProps, 'chat'>) {
  const texts = dialogTexts().privacy
  const isBusy = useSignal(false)
  const read = (pageToken?: string): Promise<ExportPage> =>
    client.request('POST', 'export-user', {
      body: { pageToken },
      idempotent: true,
      timeoutMs: pageTimeoutMs
    })
  const download = async (): Promise<void> => {
    const parts: Blob[] = []
    const { isPartial } = await writeExport(read, text => parts.push(new Blob([text])))
    const href = URL.createObjectURL(new Blob(parts, { type: 'application/json' }))
    Object.assign(document.createElement('a'), { href, download: 'ringset-export.json' }).click()
    URL.revokeObjectURL(href)
    if (isPartial) notices.inform(texts.partialData)
  }
  const onClick = async (): Promise<void> => {
    if (isBusy.value) return
    isBusy.value = true
    await notices.attempt(download)
    isBusy.value = false
  }
  return (
    <section>
      <h3>{texts.data}</h3>
      <p class="hint">{texts.dataHint}</p>
      <button type="button" class="secondary" aria-busy={isBusy.value} onClick={onClick}>
        {texts.download}
      </button>
    </section>
  )
}
