import { useSignal } from '@preact/signals'
import { Account, type SignedInDevice, userNameOf } from '@ringset/sdk/client'
import { useEffect, useMemo } from 'preact/hooks'
import { t } from '../../language/language.ts'
import type { Notices } from '../../model/notices.ts'
import { FactorSettings } from '../factors/factor-screens.tsx'
import { agoText } from '../format.ts'
import { explainWrongPassword, NewPassword, newPasswordOf } from '../sign-in/new-password.tsx'
import type { SectionProps } from './section-props.ts'
import './devices.css'

/** The devices on which the user is signed in, and the password of a built-in account. */
export function DeviceSettings({ account, chat }: SectionProps) {
  const { client, notices } = chat
  const own = useMemo(() => new Account(client), [client])
  const devices = useSignal<readonly SignedInDevice[]>([])
  const minLength = useSignal<number | undefined>(undefined)
  const load = async (): Promise<void> => {
    devices.value = await own.devices()
  }
  useEffect(() => {
    void notices.attempt(async () => {
      await load()
      minLength.value = (await account.offer()).passwordMinLength
    })
  }, [])
  const signOut = async (id: number | 'others', { currentTarget }: Event): Promise<void> => {
    const section = (currentTarget as HTMLElement).closest<HTMLElement>('[tabindex]')
    // Move focus to the section, because the button disappears along with its device.
    if (await notices.attempt(() => own.signOut(id).then(load), t.accounts.signedOut)) {
      section?.focus()
    }
  }
  return (
    <>
      <section>
        <h3>{t.accounts.devices}</h3>
        <ul class="devices">
          {devices.value.map(device => (
            <DeviceItem key={device.id} device={device} onSignOut={signOut} />
          ))}
        </ul>
      </section>
      {devices.value.length > 2 && (
        <div>
          <button type="button" class="secondary" onClick={event => signOut('others', event)}>
            {t.accounts.signOutOthers}
          </button>
        </div>
      )}
      {minLength.value !== undefined && (
        <FactorSettings {...{ own, notices }} entry={account.entry} onChange={load} />
      )}
      {minLength.value !== undefined && (
        <PasswordForm
          {...{ own, notices }}
          uid={chat.uid}
          minLength={minLength.value}
          onChange={load}
        />
      )}
    </>
  )
}

interface DeviceItemProps {
  readonly device: SignedInDevice
  readonly onSignOut: (id: number, event: Event) => unknown
}

function DeviceItem({ device, onSignOut }: DeviceItemProps) {
  const texts = t.accounts
  const name = device.name || texts.unknownDevice
  const use = device.isOnline
    ? texts.online
    : texts.lastUsed(agoText(device.lastUsedAtMs, Date.now()))
  const facts = [device.isCurrent ? texts.thisDevice : use, device.address]
  return (
    <li class="person">
      <div class="person-text">
        <bdi>{name}</bdi>
        <p class="hint">{facts.filter(fact => fact !== '').join(' · ')}</p>
      </div>
      {!device.isCurrent && (
        <button
          type="button"
          class="secondary"
          aria-label={texts.signOutDevice(name)}
          onClick={event => onSignOut(device.id, event)}
        >
          {t.signOut.action}
        </button>
      )}
    </li>
  )
}

interface PasswordFormProps {
  readonly own: Account
  readonly notices: Notices
  readonly uid: string
  readonly minLength: number
  readonly onChange: () => Promise<void>
}

function PasswordForm({ own, notices, uid, minLength, onChange }: PasswordFormProps) {
  const isBusy = useSignal(false)
  const userName = useSignal(userNameOf(uid))
  useEffect(() => {
    own.userName().then(
      name => {
        userName.value = name ?? userName.value
      },
      () => {}
    )
  }, [uid])
  const change = async (form: HTMLFormElement): Promise<void> => {
    const values = new FormData(form)
    await own
      .changePassword(`${values.get('current')}`, newPasswordOf(values))
      .catch(explainWrongPassword)
    form.reset()
    onChange().catch(() => {})
  }
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault()
    if (isBusy.value) return
    isBusy.value = true
    await notices.attempt(() => change(event.target as HTMLFormElement), t.accounts.changed)
    isBusy.value = false
  }
  return (
    <section>
      <h3>{t.signIn.password}</h3>
      <form class="fields" onSubmit={submit}>
        <p class="hint">{t.accounts.signsInAs(userName.value)}</p>
        {/* This hidden field is for password managers. */}
        <input name="user" autocomplete="username" value={userName.value} hidden readOnly />
        <div class="field">
          <label for="current-password">{t.accounts.currentPassword}</label>
          <input
            id="current-password"
            name="current"
            type="password"
            autocomplete="current-password"
            required
          />
        </div>
        <NewPassword minLength={minLength} />
        <div>
          <button type="submit" class="secondary" aria-busy={isBusy.value}>
            {t.accounts.changePassword}
          </button>
        </div>
      </form>
    </section>
  )
}
