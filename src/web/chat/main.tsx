import { render } from 'preact'
import { Account } from './model/account.ts'
import { App } from './view/app.tsx'
import { reloadWhenBlocked } from './view/blocked-gateways.ts'
import '@fontsource-variable/hanken-grotesk/index.css'
import './style/tokens.css'
import './style/base.css'
import './style/sign-in.css'
import './style/sidebar.css'
import './style/conversation.css'
import './style/messages.css'

const { content } = document.querySelector<HTMLMetaElement>('meta[name="ringset-entry"]')!

const account = new Account(new URL(content, location.href).href)
account.resume()
reloadWhenBlocked()
render(<App account={account} />, document.body)
