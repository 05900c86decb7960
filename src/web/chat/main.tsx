import { effect } from '@preact/signals'
import { createClient } from '@ringset/sdk/client'
import { render } from 'preact'
import { runAsApp, selectNotifiedUser } from './installed/installed-app.ts'
import { UserStore } from './installed/user-store.ts'
import { language, languages, loadLanguage } from './language/language.ts'
import { Account } from './model/account.ts'
import { localValues, preferenceKeys, tabValues } from './model/browser-storage.ts'
import { Remembered } from './model/remembered.ts'
import { App } from './view/app.tsx'
import { ignoreKeysOfInputMethods } from './view/input-method.ts'
import { guardLeaving, reloadWhenBlocked } from './view/leaving.ts'
import { asksForSignIn } from './view/page-state.ts'
import { arrival, nextPage } from './view/sign-in/arrival.ts'
import '@fontsource-variable/hanken-grotesk/index.css'
import './style/font.css'
import './style/tokens.css'
import './style/base.css'
import './style/sign-in.css'
import './style/sidebar.css'
import './style/sections.css'
import './style/conversation.css'
import './style/messages.css'
import './style/message-parts.css'
import './style/catch-up.css'
import './style/compact.css'
import './style/overlays.css'
import './style/settings.css'

const { content } = document.querySelector<HTMLMetaElement>('meta[name="ringset-entry"]')!
const entry = new URL(content.replace(/\/?$/, '/'), location.href).href

const remembered = new Remembered(entry, localValues, tabValues, UserStore.find)
selectNotifiedUser(remembered)
const account = new Account({ entry, remembered, createClient })
if (!asksForSignIn() && !arrival.value && nextPage() === undefined) account.resume()
guardLeaving(account)
reloadWhenBlocked()
ignoreKeysOfInputMethods()

const notLoaded = document.querySelector<HTMLElement>('#not-loaded')!
start().catch(() => {
  notLoaded.hidden = false
})

async function start(): Promise<void> {
  const load = () => loadLanguage(localValues.get(preferenceKeys.language), navigator.languages)
  await load().catch(() => loadLanguage('en', []))
  addEventListener('languagechange', () => load().catch(() => {}))
  effect(() => {
    document.documentElement.lang = languages[language.value].tag
  })
  runAsApp(account, remembered)
  notLoaded.remove()
  render(<App account={account} />, document.body)
}
