import type { OwnProfile, ProfileChange } from '@ringset/sdk/client'
import { useEffect, useRef } from 'preact/hooks'
import { t } from '../../language/language.ts'
import { PageError } from '../../model/explanation.ts'
import { Avatar } from '../avatar.tsx'
import { SwitchField, TextField } from '../overlays/fields.tsx'
import type { SectionProps } from './section-props.ts'
import './profile.css'

/** The picture size in pixels, large enough to look sharp on 3x screens. */
const picturePixels = 192
/** The entry point's size limit for pictures. */
const pictureBytes = 32 * 1024

interface PartProps {
  readonly own: OwnProfile
  /** Applies an update and shows the outcome. */
  readonly update: (change: () => ProfileChange | Promise<ProfileChange>) => unknown
}

export function ProfileSettings({ chat: { people, notices } }: SectionProps) {
  useEffect(() => void notices.attempt(() => people.loadOwn()), [])
  const own = people.own.value
  if (!own) return <p class="hint late">{t.common.loading}</p>
  const update: PartProps['update'] = change =>
    notices.attempt(async () => people.updateOwn(await change()), t.common.saved)
  return (
    <>
      <PictureField own={own} update={update} />
      <Names key={`${own.name} ${own.handle} ${own.status}`} own={own} update={update} />
      {own.canSearch && (
        <SwitchField
          label={t.directory.listed}
          isOn={own.isListed}
          onChange={isListed => update(() => ({ isListed }))}
        />
      )}
    </>
  )
}

function Names({ own, update }: PartProps) {
  const save = (event: SubmitEvent): void => {
    event.preventDefault()
    const values = new FormData(event.currentTarget as HTMLFormElement)
    update(() => Object.fromEntries(values))
  }
  const texts = t.directory
  return (
    <form class="fields" onSubmit={save}>
      <TextField
        label={t.common.name}
        name="name"
        defaultValue={own.name}
        maxLength={64}
        required
      />
      <TextField
        label={texts.handle}
        name="handle"
        hint={own.isGuest ? t.team.guestHandle : texts.handleHint}
        readOnly={own.isGuest === true}
        defaultValue={own.handle}
        maxLength={32}
        required
      />
      <TextField label={texts.status} name="status" defaultValue={own.status} maxLength={140} />
      <div class="answers">
        <button type="submit" class="primary">
          {t.common.save}
        </button>
      </div>
    </form>
  )
}

function PictureField({ own, update }: PartProps) {
  const input = useRef<HTMLInputElement>(null)
  const onChange = (): void => {
    const file = input.current!.files![0]
    input.current!.value = ''
    if (file) update(async () => ({ picture: await smallPicture(file) }))
  }
  return (
    <div class="buttons own-picture">
      <Avatar name={own.uid} />
      <input ref={input} type="file" accept="image/*" hidden onChange={onChange} />
      <button type="button" class="secondary" onClick={() => input.current!.click()}>
        {t.directory.choosePicture}
      </button>
      {own.pictureId !== '' && (
        <button
          type="button"
          class="secondary"
          onClick={() => update(() => ({ picture: new Uint8Array() }))}
        >
          {t.directory.removePicture}
        </button>
      )}
    </div>
  )
}

/** Crops a picture to its central square, as a JPEG. It has no metadata, such as the location. */
async function smallPicture(file: Blob): Promise<Uint8Array> {
  const bitmap = await createImageBitmap(file).catch(() => {
    throw new PageError(t.directory.badPicture)
  })
  const { width, height } = bitmap
  const side = Math.min(width, height)
  const canvas = new OffscreenCanvas(picturePixels, picturePixels)
  const context = canvas.getContext('2d')!
  context.fillStyle = 'white'
  context.fillRect(0, 0, picturePixels, picturePixels)
  context.imageSmoothingQuality = 'high'
  const left = (width - side) / 2
  const top = (height - side) / 2
  context.drawImage(bitmap, left, top, side, side, 0, 0, picturePixels, picturePixels)
  bitmap.close()
  for (const quality of [0.85, 0.5]) {
    const blob = await canvas.convertToBlob({ type: 'image/jpeg', quality })
    if (blob.size <= pictureBytes) return new Uint8Array(await blob.arrayBuffer())
  }
  throw new PageError(t.directory.badPicture)
}
