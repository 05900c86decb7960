import { FakeClient } from '@ringset/test/page/fake-client.ts'
import { describe, expect, it, onTestFinished } from 'vitest'
import { Account } from './account.ts'
import { BrowserStorage, type WebStorage } from './browser-storage.ts'
import { Remembered } from './remembered.ts'

const entry = 'http://chat.test/'

class FakeStorage extends Map<string, string> implements WebStorage {
  get length(): number {
    return this.size
  }

  key = (index: number) => [...this.keys()][index] ?? null
  getItem = (key: string) => this.get(key) ?? null
  setItem = (key: string, value: string) => void this.set(key, value)
  removeItem = (key: string) => void this.delete(key)
}

function fail(): never {
  throw new Error('refused by the browser')
}

/** Loads the page in a tab. */
function load(local: () => WebStorage, tab = new FakeStorage()) {
  const clients: FakeClient[] = []
  const account = new Account({
    entry,
    remembered: new Remembered(entry, new BrowserStorage(local), new BrowserStorage(() => tab)),
    createClient: options => {
      clients.push(new FakeClient(options as { user: string }))
      return clients.at(-1)!.asClient()
    }
  })
  account.resume()
  const chat = () => (account.screen.value.kind === 'chat' ? account.screen.value.chat : undefined)
  const draft = () => {
    chat()!.openPlace({ kind: 'user', name: 'cid' })
    return chat()!.open.value!.draft
  }
  onTestFinished(() => chat()?.stop())
  return { account, tab, chat, draft, client: () => clients.at(-1)! }
}

describe('the account of a tab', () => {
  it('continues with its own user after a reload, and with the last one in a new tab', async () => {
    const local = new FakeStorage()
    const first = load(() => local)
    const second = load(() => local)
    await first.account.signIn({ user: 'ann' }, true)
    await second.account.signIn({ user: 'bob' }, true)
    expect(load(() => local, first.tab).chat()?.uid).toBe('ann')
    expect(load(() => local).chat()?.uid).toBe('bob')
    await second.account.signOut()
    expect(load(() => local).chat()?.uid).toBe('ann')
  })

  it('keeps nothing after a sign-out in another tab, even if it was closed meanwhile', async () => {
    const local = new FakeStorage()
    const closed = load(() => local)
    await closed.account.signIn({ user: 'ann' }, true)
    const open = load(() => local)
    for (const { draft } of [closed, open]) draft().text = 'secret'
    open.client().end('SIGNED_OUT')
    expect([open.chat(), load(() => local, closed.tab).chat()]).toEqual([undefined, undefined])
    expect([...local, ...open.tab, ...closed.tab]).toEqual([])
  })

  it('keeps nothing of a banned user', async () => {
    const local = new FakeStorage()
    const { account, draft, client } = load(() => local)
    await account.signIn({ user: 'ann' }, true)
    draft().text = 'secret'
    client().end('BANNED')
    expect([account.screen.value.kind, ...local]).toEqual(['ended'])
  })

  it('signs in only after a sign-out has ended, which would also end the new session', async () => {
    const local = new FakeStorage()
    const { account, client, chat } = load(() => local)
    await account.signIn({ user: 'ann' }, true)
    const former = client()
    let finish = (): void => {}
    former.forget = () => new Promise(resolve => (finish = resolve))
    const steps = [account.signOut(), account.signIn({ user: 'ann' }, true)]
    await new Promise(setImmediate)
    expect(client()).toBe(former)
    finish()
    await Promise.all(steps)
    expect(chat()?.client).toBe(client())
  })

  it('keeps the drafts of an expired session for the same user', async () => {
    const local = new FakeStorage()
    const { account, draft, client } = load(() => local)
    await account.signIn({ user: 'ann' }, true)
    draft().text = 'later'
    client().end('TOKEN_EXPIRED')
    await account.signIn({ user: 'ann' }, true)
    expect(draft().text).toBe('later')
  })

  it('keeps the drafts of each user after the tab is closed, until the sign-out', async () => {
    const local = new FakeStorage()
    const ann = load(() => local)
    const bob = load(() => local)
    await ann.account.signIn({ user: 'ann' }, true)
    await bob.account.signIn({ user: 'bob' }, true)
    ann.draft().text = 'of ann'
    bob.draft().text = 'of bob'
    expect(load(() => local).draft().text).toBe('of bob')
    await bob.account.signOut()
    expect([...local.values()].join()).not.toContain('of bob')
    expect(load(() => local).draft().text).toBe('of ann')
  })

  it('stores nothing on a shared computer', async () => {
    const local = new FakeStorage()
    const { account, tab, draft } = load(() => local)
    await account.signIn({ user: 'ann' }, false)
    draft().text = 'secret'
    expect([...local, ...tab]).toEqual([])
  })

  it('asks before a sign-out deletes messages', async () => {
    const local = new FakeStorage()
    const { account, chat, client } = load(() => local)
    await account.signIn({ user: 'ann' }, true)
    client().setState('connecting')
    chat()!.uploads.send('p2p/ann/cid', { text: 'waits' })
    client().refuse = true
    await client().with('cid').send('fails')
    await account.requestSignOut()
    expect([account.unsentAtSignOut.value, chat()?.uid]).toEqual([2, 'ann'])
    await account.signOut()
    expect([account.unsentAtSignOut.value, chat(), ...local]).toEqual([0, undefined])
  })

  it.each([
    ['blocked', fail],
    ['full', () => Object.assign(new FakeStorage(), { setItem: fail })],
    ['malformed', () => Object.assign(new FakeStorage(), { getItem: () => '[null, {' })]
  ])('signs in although the storage is %s', async (_, local) => {
    const { account, chat } = load(local)
    await account.signIn({ user: 'ann' }, true)
    expect(chat()?.uid).toBe('ann')
  })
})
